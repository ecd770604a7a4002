"""Groups of workers where a cloud runs the control plane: each is a pool of nodes. Pure."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from hashlib import sha256
from typing import Final, Self

from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.settings.stack import Settings
from kube_ha.settings.workers import TAINT

LONGEST: Final = 12
"""Of a pool's name: the clouds' narrowest rule, that of AKS."""
MARK: Final = 4
"""How much of it tells a pool from the one that it replaces."""


@dataclass(frozen=True)
class Taint:
    """As Kubernetes has it; clouds spell its effect in ways of their own."""

    key: str
    value: str
    effect: str

    @classmethod
    def read(cls, text: str) -> Self:
        """As kubectl takes it, which the settings have checked."""
        found = TAINT.fullmatch(text)
        if found is None:
            raise ValueError(f"{text!r} is no taint")
        return cls(found["key"], found["value"] or "", found["effect"])

    def __str__(self) -> str:
        return f"{self.key}={self.value}:{self.effect}" if self.value else f"{self.key}:{self.effect}"

    @property
    def shouted(self) -> str:
        """The effect as EKS and GKE spell it: `NO_SCHEDULE`."""
        return "".join(f"_{letter}" if letter.isupper() else letter for letter in self.effect)[1:].upper()


@dataclass(frozen=True, kw_only=True)
class NodePool:
    """A group with every default filled in."""

    group: str
    setting: str
    """The group's key in a stack file: `workers[0]`."""
    types: Sequence[str]
    """The preferred one first. None where the group names none, and only the region can say which it has."""
    zones: Sequence[str]
    fewest: int
    most: int
    scaled: bool
    """Whether an autoscaler chooses between them."""
    spot: bool
    labels: Mapping[str, str]
    taints: Sequence[Taint]

    @property
    def expected(self) -> int:
        """How many nodes there are when all is well: the cloud may take spot machines back."""
        return 0 if self.spot else self.fewest

    @property
    def name(self) -> str:
        """In the cloud. No cloud gives a pool machines of another kind: one with another name is there first, and then
        the old one goes.
        """
        kind = json.dumps([self.group, list(self.types), sorted(self.zones), self.spot])
        return self.group[: LONGEST - MARK] + sha256(kind.encode()).hexdigest()[:MARK]


def node_pools(settings: Settings, *default: str) -> Iterator[NodePool]:
    """One for each group of a stack.

    Args:
        default: the type of a group that names none.
    """
    for index, group in enumerate(settings.workers):
        zones = group.zones or settings.used_zones
        fewest, most = group.sizes(len(zones))
        yield NodePool(
            group=group.name,
            setting=f"workers[{index}]",
            types=group.types or default,
            zones=zones,
            fewest=fewest,
            most=most,
            scaled=group.min is not None,
            spot=group.spot,
            labels={GROUP_LABEL: group.name, **group.labels},
            taints=[Taint.read(taint) for taint in group.taints],
        )
