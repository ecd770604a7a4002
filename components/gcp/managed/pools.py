"""Compute the node pools of a GKE cluster from its settings. Makes no API calls."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from kube_ha.components.gcp.managed.availability_settings import AVAILABILITY_SETTINGS
from kube_ha.control_plane.node_pools import Taint, node_pools
from kube_ha.settings.stack import Settings
from kube_ha.settings.workers import GpuSettings

DISK_GB: Final = 50
SYSTEM_DISK_GB: Final = 30
"""Disk size of each node in the node pool for GKE's system pods.

A new project has a regional quota of 250 GB for SSD and balanced disks (SSD_TOTAL_GB). With this small size, three
system nodes and three ordinary nodes fit into the quota.
"""

HYPERDISK_ONLY: Final = re.compile(r"[a-z]4[a-z]?-")
"""Pattern of the fourth generation of machine types, such as n4 and c4a. They cannot use Persistent Disk."""

SYSTEM_MACHINE_TYPE: Final = "e2-standard-2"
SYSTEM_LABEL: Final = "components.gke.io/gke-managed-components"
"""Key of a node label and a taint. Together they move GKE's system pods to a dedicated node pool.

Source: the GKE documentation on isolating system pods.
"""


@dataclass(frozen=True, kw_only=True)
class Pool:
    use: str
    name: str | None = None
    """Name in Google Cloud. None lets Pulumi generate the name."""
    setting: str = "nodes.type"
    """Name of the setting that selects the machine type."""
    machine_type: str
    zones: Sequence[str]
    min_size: int
    max_size: int
    scaled: bool = False
    """Whether the GKE autoscaler sets the size. If not, each zone has the same number of nodes."""
    expected: int
    """Number of nodes in a healthy pool."""
    disk_gb: int
    spot: bool
    labels: Mapping[str, str] = field(default_factory=dict)
    taints: Sequence[Taint] = ()
    gpu: GpuSettings | None = None

    @property
    def disk_type(self) -> str:
        return "hyperdisk-balanced" if HYPERDISK_ONLY.match(self.machine_type) else "pd-balanced"

    @property
    def per_zone(self) -> int:
        """Number of nodes in each zone, for a pool that has a fixed size."""
        return self.min_size // len(self.zones)

    @property
    def initial_per_zone(self) -> int:
        """Initial number of nodes per zone in an autoscaled pool.

        This is `min_size` divided by the number of zones. It is rounded up, unless the total would then exceed
        `max_size`.
        """
        return min(-(-self.min_size // len(self.zones)), self.max_size // len(self.zones))


def pools(settings: Settings) -> Iterator[Pool]:
    availability, nodes, zones = AVAILABILITY_SETTINGS[settings.scenario], settings.nodes, settings.topology.zones
    count = nodes.per_zone * len(zones)
    yield Pool(
        use="nodes",
        machine_type=nodes.type or availability.machine_type,
        zones=zones,
        min_size=count,
        max_size=count,
        expected=count,
        disk_gb=nodes.disk_gb or DISK_GB,
        spot=availability.spot,
    )
    if availability.system_nodes:
        yield Pool(
            use="system",
            machine_type=SYSTEM_MACHINE_TYPE,
            zones=zones,
            min_size=len(zones),
            max_size=len(zones),
            expected=len(zones),
            disk_gb=SYSTEM_DISK_GB,
            spot=availability.spot,
            labels={SYSTEM_LABEL: "true"},
            taints=[Taint(SYSTEM_LABEL, "true", "NoExecute")],
        )
    for group in node_pools(settings, availability.machine_type):
        yield Pool(
            use=f"workers-{group.group}",
            name=group.name,
            setting=f"{group.setting}.types",
            machine_type=group.types[0],
            zones=group.zones,
            min_size=group.min_size,
            max_size=group.max_size,
            scaled=group.autoscaled,
            expected=group.expected,
            disk_gb=group.disk_gb or DISK_GB,
            gpu=group.gpu,
            spot=group.spot,
            labels=group.labels,
            taints=group.taints,
        )
