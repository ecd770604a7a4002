"""Several measurements of one thing, as a row of a table."""

from collections import Counter
from collections.abc import Iterator, Sequence
from statistics import median

Row = tuple[str, str, str, str, str]


def row(what: str, values: Sequence[float], unit: str) -> Row:
    """The figure's name; min, median and max; the number of runs."""
    low, middle, high = (f"{value:.1f} {unit}" for value in (min(values), median(values), max(values)))
    return what, low, middle, high, str(len(values))


def rows_by_name(what: str, samples: Sequence[Counter[str]], shown: int, unit: str, per: float = 1) -> Iterator[Row]:
    """A row for each of the `shown` largest names, then for the rest and the total; `per` of what was counted make one
    `unit`."""
    names = [name for name, _ in sum(samples, Counter()).most_common()]
    for name in names[:shown]:
        yield row(f"{what}, {name}", [each[name] / per for each in samples], unit)
    yield row(f"{what}, all others", [sum(each[name] for name in names[shown:]) / per for each in samples], unit)
    yield row(f"{what}, total", [each.total() / per for each in samples], unit)
