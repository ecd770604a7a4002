"""Judge how full the cluster is, and which objects are responsible. This module does no I/O."""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from kube_ha.node.overload.budget import MIB, Budget

PREFIX: Final = b"/registry/"
ALL: Final = "*"
RENAMED: Final = {
    "services/specs": "services", "services/endpoints": "endpoints", "minions": "nodes",
    "controllers": "replicationcontrollers", "ingress": "ingresses",
}  # fmt: skip
"""Resources whose keys in etcd differ from their names (`SpecialDefaultResourcePrefixes` in Kubernetes)."""

QUOTA_SHARE: Final = 0.8
LAST_QUOTA_SHARE: Final = 0.95
WARNING, RELEASE, FULL, LAST_RESORT = 0.7, 0.9, 1.0, 1.5
"""Shares of the limit: for the warning, the end of a refusal, its start, and the refusal of all growth."""
FURTHER_GROWTH: Final = 0.25
"""Share of the limit by which the data must grow despite a refusal, before all growth is refused."""
HEAVY: Final = 0.03
"""Share of the limit that recent writes must reach to count as a flood."""
COMPARABLE: Final = 0.25
"""A group shares the blame if it has this fraction of the largest group's weight."""
MAX_GROUPS: Final = 100
MAX_NAMED: Final = 3


class Group(NamedTuple):
    """The objects of one resource in one namespace. The namespace is `ALL` for a cluster-scoped resource."""

    resource: str
    namespace: str = ALL

    def __str__(self) -> str:
        return self.resource if self.namespace == ALL else f"{self.resource} in namespace {self.namespace}"


EVERYTHING: Final = Group(ALL)


@dataclass(frozen=True)
class Amount:
    bytes: float = 0
    objects: int = 0

    def __add__(self, other: "Amount") -> "Amount":
        return Amount(self.bytes + other.bytes, self.objects + other.objects)

    def __str__(self) -> str:
        # A message that changes causes writes to the Node and the bucket, so two digits must do.
        return f"{_two_digits(self.bytes / MIB):,} MiB in {_two_digits(self.objects):,} objects"


Amounts = Mapping[Group, Amount]


@dataclass(frozen=True)
class Limit:
    bytes: int
    objects: int
    quota_bytes: int
    source: str

    @classmethod
    def of(cls, budget: Budget, quota_bytes: int, chosen_mib: int | None) -> "Limit":
        """Return the limit of a machine. `chosen_mib` is the user's replacement for the limit from memory."""
        size = chosen_mib * MIB if chosen_mib else budget.data_bytes
        objects = round(budget.objects * size // budget.data_bytes, -2)
        if size > QUOTA_SHARE * quota_bytes:
            return cls(int(QUOTA_SHARE * quota_bytes), objects, quota_bytes, "etcd's quota")
        return cls(size, objects, quota_bytes, "overload.dataLimitMb" if chosen_mib else "the machine's memory")

    def share(self, amount: Amount) -> float:
        return max(amount.bytes / self.bytes, amount.objects / self.objects)

    def lowered(self, used: Amount, heap_share: float) -> "Limit":
        """Return a lower limit if the stored data fills the API server's heap sooner than expected."""
        if heap_share <= max(self.share(used), WARNING):
            return self
        size = max(1, _two_digits(used.bytes / heap_share / MIB)) * MIB
        return Limit(size, self.objects, self.quota_bytes, "with these objects, the API server's memory")

    def is_far_exceeded(self, amount: Amount, settled: Amount) -> bool:
        most = max(LAST_RESORT, self.share(settled) + FURTHER_GROWTH)
        return self.share(amount) >= most or amount.bytes >= LAST_QUOTA_SHARE * self.quota_bytes

    def __str__(self) -> str:
        return f"{self.source} allows {self.bytes // MIB:,} MiB or {self.objects:,} objects"


class Trend(NamedTuple):
    expected_share: float = 0
    """Share of the limit that a flood reaches before a new refusal takes effect."""
    settled: Amount = Amount()
    """The data when the first refusal had taken effect. A fast flood ends above the limit."""


STEADY: Final = Trend()


def group_of(key: bytes) -> Group:
    if not key.startswith(PREFIX):
        return Group("keys of other programs")
    resource, *rest = key.removeprefix(PREFIX).decode(errors="replace").split("/")
    if len(rest) > 1 and "." in resource:
        resource = f"{rest.pop(0)}.{resource}"
    elif len(rest) > 1 and resource == "services":
        resource = f"{resource}/{rest.pop(0)}"
    return Group(RENAMED.get(resource, resource), rest[0] if len(rest) > 1 else ALL)


def total(parts: Iterable[tuple[Group, Amount]]) -> dict[Group, Amount]:
    result: dict[Group, Amount] = defaultdict(Amount)
    for group, amount in parts:
        result[group] += amount
    return dict(result)


def responsible(amounts: Amounts, limit: Limit) -> list[Group]:
    """Return the largest group and those of a similar size, largest first. Return none if they are all small."""
    shares = {group: limit.share(amount) for group, amount in amounts.items()}
    least = COMPARABLE * max(shares.values(), default=0)
    groups = sorted((group for group in shares if shares[group] >= least), key=lambda group: -shares[group])
    return groups if sum(shares[group] for group in groups) >= HEAVY else []


def to_refuse(
    refused: frozenset[Group], used: Amount, limit: Limit, *, written: Amounts, stored: Amounts, trend: Trend = STEADY
) -> frozenset[Group]:
    """Return the groups that must not grow.

    The groups with the most recent writes come first, because the largest group may be old and harmless. Only slow
    growth is blamed on the largest groups.
    """
    if (share := limit.share(used)) < FULL:
        early = responsible(written, limit)[:MAX_GROUPS] if trend.expected_share >= FULL else []
        return (refused - {EVERYTHING} if share >= RELEASE else frozenset()).union(early)
    groups = {*refused, *responsible(written, limit)} - {EVERYTHING} or set(responsible(stored, limit))
    if len(groups) > MAX_GROUPS:
        groups = {Group(group.resource) for group in groups}
    is_far = limit.is_far_exceeded(used, Amount() if EVERYTHING in refused else trend.settled)
    return frozenset(groups | {EVERYTHING} if is_far else groups)


def name_groups(groups: Iterable[Group]) -> str:
    names = list(map(str, groups))
    return ", ".join(names[:MAX_NAMED]) + (f" and {len(names) - MAX_NAMED} more" if names[MAX_NAMED:] else "")


def describe_largest(stored: Amounts, limit: Limit) -> str:
    """Name the largest resources, each with the namespaces that hold most of it."""
    by_resource = total((Group(group.resource), amount) for group, amount in stored.items())
    parts = []
    for whole in responsible(by_resource, limit)[:MAX_NAMED]:
        own = {group: amount for group, amount in stored.items() if group.resource == whole.resource}
        names = name_groups(Group(group.namespace) for group in responsible(own, limit) if group.namespace != ALL)
        parts.append(f"{whole} (about {by_resource[whole]}{f', mostly in {names}' if names else ''})")
    return ", ".join(parts)


def _two_digits(value: float) -> int:
    return int(round(value, min(0, 1 - int(math.log10(max(value, 1))))))
