"""Summarize repeated measurements as table rows."""

from collections import Counter
from collections.abc import Iterator, Sequence
from statistics import median

Row = tuple[str, str, str, str, str]


def row(label: str, values: Sequence[float], unit: str) -> Row:
    low, middle, high = (f"{value:.1f} {unit}" for value in (min(values), median(values), max(values)))
    return label, low, middle, high, str(len(values))


def rows_by_name(label: str, samples: Sequence[Counter[str]], top: int, unit: str, divisor: float = 1) -> Iterator[Row]:
    """Yield table rows that show resource usage by process name.

    `top` is the number of names that get their own row, highest usage first. Two more rows show the remaining processes
    and the total.

    Each sample maps process names to their usage. Dividing a value by `divisor` converts it to `unit`.
    """
    names = [name for name, _ in sum(samples, Counter()).most_common()]
    for name in names[:top]:
        yield row(f"{label}, {name}", [sample[name] / divisor for sample in samples], unit)
    yield row(f"{label}, all others", [sum(sample[name] for name in names[top:]) / divisor for sample in samples], unit)
    yield row(f"{label}, total", [sample.total() / divisor for sample in samples], unit)
