"""A stack's monthly cost, in the same words for every cloud. Pure."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Self


@dataclass(frozen=True)
class Item:
    """A resource that costs by the hour, whether it is used or not."""

    what: str
    dollars: float | None
    """A month; None where no price is known."""

    @classmethod
    def of_machines(cls, kind: str, count: int, dollars: float | None, *, spot: bool) -> Self:
        """So many of one type; spot machines at the price of others."""
        return cls(f"{kind}: {count}{' at most, since they are spot machines' if spot else ''}", dollars)


@dataclass(frozen=True)
class Bill:
    """All of them, and whose prices they are."""

    items: Sequence[Item]
    source: str

    @classmethod
    def of(cls, items: Sequence[Item], source: str) -> Self:
        """Dearest first."""
        return cls(sorted(items, key=lambda item: -(item.dollars or 0)), source)

    @property
    def dollars(self) -> float:
        """The sum of what is known."""
        return sum(item.dollars or 0 for item in self.items)
