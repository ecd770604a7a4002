"""Store the samples of `kube-ha bench --against`, plan the missing ones, and compare them with the goals."""

from collections.abc import Iterator, Mapping, Sequence
from enum import StrEnum
from pathlib import Path
from statistics import median
from typing import Final

from pydantic import BaseModel, ValidationError

from kube_ha.drills.reports.comparison import RESOLUTION
from kube_ha.operations.base.refused import RefusedError

FILE: Final = "samples.jsonl"

LOCAL_ROWS: Final = (
    "first-up", "idle", "help", "typo", "status", "unchanged-up", "verify", "flag", "rollback", "code", "undelete",
    "restore", "kubeadm", "down",
)  # fmt: skip
"""Rows that one local cluster provides, in the order of measurement. Drills run before `kubeadm`."""
ROWS: Final = (*LOCAL_ROWS, "servers")
DRILL: Final = "drill "
"""Prefix of a drill's row. The fault's name follows."""

SECONDS: Final = "seconds"
TOTAL: Final = "total, % of a core"
PROGRAM: Final = "program "
RECEIVED: Final = "MiB received by a server"
OUTAGE: Final = "outage, seconds"
FAILED: Final = "failed requests"
LOST: Final = "lost writes"

GOALS: Final = {
    ("first-up", SECONDS): 0.6,
    ("idle", TOTAL): 0.5,
    ("help", SECONDS): 0.25,
    ("typo", SECONDS): 0.1,
    ("status", SECONDS): 0.2,
    ("unchanged-up", SECONDS): 0.33,
    ("flag", SECONDS): 0.5,
    ("undelete", SECONDS): 0.4,
    ("restore", SECONDS): 0.4,
    ("servers", SECONDS): 0.5,
    ("servers", RECEIVED): 0.33,
    ("kubeadm", TOTAL): 1.2,
}
"""Highest accepted median ratio to commit 41d7be7a. For `kubeadm`, it is the ratio to the reference cluster."""
LATER_GOALS: Final = {
    "9657b062": {
        (row, SECONDS): goal
        for row, goal in {"code": 0.25, "restore": 0.6, "verify": 0.5, "flag": 0.7, "rollback": 0.3}.items()
    },
}
"""The goals that replace `GOALS` in a comparison with another commit."""
MIN_PAIRS: Final = 3
"""Number of pairs that a verdict needs."""
SMALL_PROGRAM: Final = 0.5
"""Percentage of a core below which a program is stored, but has no line in the table."""

Values = dict[str, float]


class Side(StrEnum):
    THIS = "this"
    OTHER = "other"


class Sample(BaseModel):
    side: Side
    revision: str
    row: str
    at: str
    values: Values


def append(folder: Path, sample: Sample) -> None:
    with (folder / FILE).open("a") as file:
        file.write(sample.model_dump_json() + "\n")


def load(folder: Path) -> list[Sample]:
    file = folder / FILE
    try:
        return [Sample.model_validate_json(line) for line in file.read_text().splitlines()]
    except FileNotFoundError:
        return []
    except ValidationError:
        raise RefusedError(f"{file} has a line that is not a sample. Delete it, or choose another --output") from None


def select_rows(names: Sequence[str], faults: Sequence[str]) -> list[str]:
    """Return the rows for the options `--row` and `--fault`. Without either option, return all rows."""
    if unknown := [name for name in names if name not in (*ROWS, "all")]:
        raise RefusedError(f"--row {unknown[0]}: there is no such row. Choose all, or one of: {', '.join(ROWS)}")
    chosen = set(ROWS if "all" in names or not (names or faults) else names)
    if "kubeadm" in chosen:
        chosen.add("idle")
    return [*(row for row in ROWS if row in chosen), *(DRILL + fault for fault in dict.fromkeys(faults))]


def values_of(samples: Sequence[Sample], side: Side, row: str) -> list[Values]:
    return [sample.values for sample in samples if (sample.side, sample.row) == (side, row)]


def missing_rows(samples: Sequence[Sample], side: Side, rows: Sequence[str], pair: int) -> list[str]:
    """Return the rows that have fewer than `pair` samples. Only this checkout's machines become a kubeadm cluster."""
    possible = (row for row in rows if side is Side.THIS or row != "kubeadm")
    return [row for row in possible if len(values_of(samples, side, row)) < pair]


def order(sides: Sequence[Side], pair: int) -> list[Side]:
    """Return the order within a pair. It alternates, so that a host that slows down affects both sides equally."""
    return list(reversed(sides) if pair % 2 else sides)


def table(samples: Sequence[Sample]) -> Iterator[tuple[str, ...]]:
    """Yield a line for each value: row, name, both sides' values, ratio, number of pairs, goal and verdict."""
    others = {sample.revision[:8] for sample in samples if sample.side is Side.OTHER}
    goals = next((LATER_GOALS[commit] for commit in others & LATER_GOALS.keys()), GOALS)
    for row in dict.fromkeys([*ROWS, *(sample.row for sample in samples)]):
        this, other = values_of(samples, Side.THIS, row), values_of(samples, Side.OTHER, row)
        if row == "kubeadm":
            this, other = (values_of(samples, Side.THIS, "idle") if this else []), this
        for name in dict.fromkeys(name for values in (*this, *other) for name in values):
            series = [[values.get(name, 0.0) for values in side] for side in (this, other)]
            if not name.startswith(PROGRAM) or any(median(side) >= SMALL_PROGRAM for side in series if side):
                yield row, name, *compare(row, name, series[0], series[1], goals)


def compare(
    row: str, name: str, this: Sequence[float], other: Sequence[float], goals: Mapping[tuple[str, str], float] = GOALS
) -> tuple[str, ...]:
    if name in (FAILED, LOST):
        verdict = "missed" if any(this) else "met" if len(this) >= MIN_PAIRS else ""
        return format_range(this), format_range(other), "", "", "none", verdict
    floor, goal = (RESOLUTION, 1.0) if name == OUTAGE else (0.0, goals.get((row, name)))
    pairs = [(max(new, floor), max(old, floor)) for new, old in zip(this, other, strict=False)]
    ratios = [new / old for new, old in pairs if old]
    verdict = "" if goal is None or len(ratios) < MIN_PAIRS else "met" if median(ratios) <= goal else "missed"
    limit = "" if goal is None else f"{goal:g}"
    return format_range(this), format_range(other), format_range(ratios), str(len(ratios) or ""), limit, verdict


def format_range(values: Sequence[float]) -> str:
    """Return the median, followed by the minimum and maximum if they differ."""
    if not values:
        return ""
    low, middle, high = map(format_number, (min(values), median(values), max(values)))
    return middle if low == high else f"{middle} ({low} to {high})"


def format_number(value: float) -> str:
    return f"{value:.3g}" if value < 100 else f"{value:.0f}"


def format_values(values: Mapping[str, float]) -> str:
    return "; ".join(f"{name} {format_number(value)}" for name, value in values.items())
