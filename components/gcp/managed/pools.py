"""Which nodes a GKE cluster has. Pure."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from kube_ha.components.gcp.managed.levers import LEVERS
from kube_ha.control_plane.node_pools import Taint, node_pools
from kube_ha.settings.stack import Settings

DISK_GB: Final = 50
SYSTEM_DISK_GB: Final = 30
"""Of a node for GKE's own add-ons. Three of each fit into the 250 GB of SSDs that new projects may have in a region
("Allocation quotas", SSD_TOTAL_GB, of which balanced disks are a part)."""

SYSTEM_MACHINES: Final = "e2-standard-2"
SYSTEM_LABEL: Final = "components.gke.io/gke-managed-components"
"""By this label and taint GKE's own add-ons move to a pool of theirs (its documentation on isolating system pods)."""


@dataclass(frozen=True, kw_only=True)
class Pool:
    """Nodes of one kind."""

    use: str
    name: str | None = None
    """In Google Cloud; None leaves it to Pulumi."""
    setting: str = "nodes.type"
    """The setting that names the machine type."""
    machine_type: str
    zones: Sequence[str]
    fewest: int
    most: int
    scaled: bool = False
    """Whether GKE's autoscaler chooses between them; else there are equally many in each zone."""
    expected: int
    """How many there are when all is well."""
    disk_gb: int
    spot: bool
    labels: Mapping[str, str] = field(default_factory=dict)
    taints: Sequence[Taint] = ()

    @property
    def per_zone(self) -> int:
        """Their number without an autoscaler."""
        return self.fewest // len(self.zones)

    @property
    def first_per_zone(self) -> int:
        """An autoscaler's initial number: the fewest, if that can be had in all zones alike."""
        return min(-(-self.fewest // len(self.zones)), self.most // len(self.zones))


def pools(settings: Settings) -> Iterator[Pool]:
    """For ordinary workloads; where the scenario asks for it, for GKE's own add-ons; and the groups of workers."""
    levers, nodes, zones = LEVERS[settings.scenario], settings.nodes, settings.topology.zones
    count = nodes.per_zone * len(zones)
    yield Pool(
        use="nodes",
        machine_type=nodes.type or levers.machine_type,
        zones=zones,
        fewest=count,
        most=count,
        expected=count,
        disk_gb=DISK_GB,
        spot=levers.spot,
    )
    if levers.system_nodes:
        yield Pool(
            use="system",
            machine_type=SYSTEM_MACHINES,
            zones=zones,
            fewest=len(zones),
            most=len(zones),
            expected=len(zones),
            disk_gb=SYSTEM_DISK_GB,
            spot=levers.spot,
            labels={SYSTEM_LABEL: "true"},
            taints=[Taint(SYSTEM_LABEL, "true", "NoExecute")],
        )
    for group in node_pools(settings, levers.machine_type):
        yield Pool(
            use=f"workers-{group.group}",
            name=group.name,
            setting=f"{group.setting}.types",
            machine_type=group.types[0],
            zones=group.zones,
            fewest=group.fewest,
            most=group.most,
            scaled=group.scaled,
            expected=group.expected,
            disk_gb=DISK_GB,
            spot=group.spot,
            labels=group.labels,
            taints=group.taints,
        )
