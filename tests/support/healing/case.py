"""Run a fault under write load and record the result in the healing table."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

from tests.support.healing.machines import Machines
from tests.support.healing.table import TABLE, Row
from tests.support.healing.writer import Writer


@contextmanager
def case(machines: Machines, start: str, action: str, end: str) -> Iterator[Writer]:
    """Write continuously while the block runs, then assert that no acknowledged write was lost."""
    writer = Writer(machines)
    started = time.monotonic()
    try:
        yield writer
        seconds = time.monotonic() - started
    finally:
        writer.stop()
    lost = writer.lost()
    TABLE.append(Row(start, action, end, seconds, len(writer.acknowledged), len(lost)))
    assert not lost, f"acknowledged writes are lost: {sorted(lost)}"
