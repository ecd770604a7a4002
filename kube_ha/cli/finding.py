"""The findings on a cloud's account, in the same words for every cloud."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import TypeVar

from kube_ha.control_plane.bill import Bill

Refusal = TypeVar("Refusal", bound=Exception)


class Kind(StrEnum):
    """How much it matters."""

    FACT = ""
    NOTE = "note: "
    PROBLEM = "problem: "
    """`up` would fail on it."""


@dataclass(frozen=True)
class Finding:
    """One line; that of a problem ends with its remedy."""

    kind: Kind
    text: str

    def __str__(self) -> str:
        return f"{self.kind}{self.text}"


def all_of(
    looks: Mapping[str, Iterable[Finding]], refused: type[Refusal], why: Callable[[Refusal], str]
) -> Iterator[Finding]:
    """The findings of each check; of one that the cloud refuses, that it was not done, and why."""
    for what, found in looks.items():
        try:
            yield from found
        except refused as error:
            yield note(f"{what}: not checked ({why(error)})")


def room(now: Iterable[Finding], grown: Iterable[Finding]) -> Iterator[Finding]:
    """The finding for a lack of room; if only groups of workers at their largest have none, `up` works all the same."""
    found = list(now)
    yield from found
    if not any(one.kind is Kind.PROBLEM for one in found):
        short = (one.text for one in grown if one.kind is Kind.PROBLEM)
        yield from (note(f"while all groups of workers are at their largest: {text}") for text in short)


def fact(text: str) -> Finding:
    return Finding(Kind.FACT, text)


def note(text: str) -> Finding:
    return Finding(Kind.NOTE, text)


def problem(text: str) -> Finding:
    return Finding(Kind.PROBLEM, text)


def costs(bill: Bill, grown: Bill) -> Iterator[Finding]:
    """A stack's monthly cost, the sum first.

    Args:
        grown: the same once autoscalers have made each group of workers as large as it may be.
    """
    yield fact(f"a month costs about US$ {bill.dollars:,.0f}, by {bill.source}")
    if grown.dollars > bill.dollars:
        yield fact(f"up to US$ {grown.dollars:,.0f} while all groups of workers are at their largest")
    for item in bill.items:
        yield fact(f"{item.dollars:9,.2f}  {item.what}" if item.dollars else f"{'?':>9}  {item.what}, without a price")
    yield fact(f"{'+':>9}  traffic, logs, metrics, snapshots: by use")
