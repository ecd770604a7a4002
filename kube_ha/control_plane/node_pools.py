"""Convert worker groups to the node pools of a managed cluster."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from hashlib import sha256
from typing import Final, Self

from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.settings.stack import Settings
from kube_ha.settings.workers import TAINT, GpuSettings

MAX_NAME_LENGTH: Final = 12
"""Maximum length of a node pool name on any cloud. This is the limit of AKS, which is the strictest."""
HASH_LENGTH: Final = 4
"""Length of the hash at the end of a node pool's name. The hash lets a new pool coexist with the pool that it replaces.
"""


@dataclass(frozen=True)
class Taint:
    key: str
    value: str
    effect: str

    @classmethod
    def read(cls, text: str) -> Self:
        match = TAINT.fullmatch(text)
        if match is None:
            raise ValueError(f"{text!r} is not a valid taint")
        return cls(match["key"], match["value"] or "", match["effect"])

    def __str__(self) -> str:
        return f"{self.key}={self.value}:{self.effect}" if self.value else f"{self.key}:{self.effect}"

    @property
    def upper_case_effect(self) -> str:
        """The taint's effect in the format that EKS and GKE use, such as `NO_SCHEDULE`."""
        return "".join(f"_{letter}" if letter.isupper() else letter for letter in self.effect)[1:].upper()


@dataclass(frozen=True, kw_only=True)
class NodePool:
    """A node pool of a managed cluster: one entry of the `workers` setting, with all defaults filled in."""

    group: str
    setting: str
    """Path of this pool's entry in the stack file, such as `workers[0]`."""
    types: Sequence[str]
    """Machine types for the pool's nodes, in order of preference.

    If this is empty, a default type for the region is chosen later.
    """
    zones: Sequence[str]
    min_size: int
    max_size: int
    autoscaled: bool
    spot: bool
    labels: Mapping[str, str]
    taints: Sequence[Taint]
    disk_gb: int | None = None
    gpu: GpuSettings | None = None

    @property
    def expected(self) -> int:
        """Number of nodes that a healthy pool must have. It is 0 for spot machines, which the cloud may reclaim."""
        return 0 if self.spot else self.min_size

    @property
    def name(self) -> str:
        """The pool's name in the cloud.

        It ends with a hash of the properties that cannot be changed in place. Changing one of them changes the name, so
        the new pool can be created before the old pool is deleted.
        """
        # Properties that are not set are left out, so that the pools of earlier releases keep their names.
        optional = [value for value in (self.disk_gb, self.gpu and self.gpu.model_dump()) if value]
        return hashed_name(self.group, [self.group, list(self.types), sorted(self.zones), self.spot, *optional])


def hashed_name(prefix: str, properties: Sequence[object]) -> str:
    return prefix[: MAX_NAME_LENGTH - HASH_LENGTH] + sha256(json.dumps(properties).encode()).hexdigest()[:HASH_LENGTH]


def node_pools(settings: Settings, *default: str) -> Iterator[NodePool]:
    """Yield a node pool for each worker group. `default` is the machine type for groups that set none."""
    for index, group in enumerate(settings.workers):
        zones = group.zones or settings.used_zones
        min_size, max_size = group.sizes(len(zones))
        yield NodePool(
            group=group.name,
            setting=f"workers[{index}]",
            types=group.types or default,
            zones=zones,
            min_size=min_size,
            max_size=max_size,
            autoscaled=group.min is not None,
            spot=group.spot,
            labels={GROUP_LABEL: group.name, **group.labels},
            taints=[Taint.read(taint) for taint in group.taints],
            disk_gb=group.disk_gb,
            gpu=group.gpu,
        )
