"""A stack's estimated monthly cost, in the same format for every cloud."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, Self

USAGE: Final = "traffic, logs, metrics and snapshots"
HOURS_PER_MONTH: Final = 730


@dataclass(frozen=True)
class Item:
    """One line of the cost estimate."""

    description: str
    dollars: float | None
    """US dollars per month, or None if the price is unknown."""

    @classmethod
    def for_machines(cls, kind: str, count: int, dollars: float | None, *, spot: bool) -> Self:
        return cls(f"{kind}: {count}{' (spot machines, so the price is an upper limit)' if spot else ''}", dollars)


@dataclass(frozen=True)
class Bill:
    items: Sequence[Item]
    source: str
    usage: str = USAGE
    """The things that are billed by usage and are not in `items`."""

    @classmethod
    def of(cls, items: Sequence[Item], source: str, usage: str = USAGE) -> Self:
        return cls(sorted(items, key=lambda item: -(item.dollars or 0)), source, usage)

    @property
    def dollars(self) -> float:
        return sum(item.dollars or 0 for item in self.items)
