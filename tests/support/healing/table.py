"""The healing table, printed after a test run: each fault, its outcome, its duration and the writes lost."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass


@dataclass
class Row:
    start: str
    action: str
    end: str
    seconds: float
    """Time from the fault to the end state."""
    acknowledged: int
    """Number of writes acknowledged during the test."""
    lost: int
    after_snapshot: int | None = None
    """Number of writes acknowledged after the restored snapshot, which must be lost. None without a restore."""


TABLE: list[Row] = []
"""Rows recorded by the current test."""

LINE = "{:<34} {:<50} {:<48} {:>7} {:>6} {:>5}"


def lines(rows: Sequence[Row]) -> Iterator[str]:
    yield LINE.format("start", "action", "end", "seconds", "acked", "lost")
    for row in rows:
        lost = f"{row.lost}" if row.after_snapshot is None else f"{row.lost}*"
        yield LINE.format(row.start, row.action, row.end, f"{row.seconds:.1f}", row.acknowledged, lost)
    if any(row.after_snapshot is not None for row in rows):
        yield "* exactly the writes acknowledged after the restored snapshot"
