"""A stack's demand on an Azure subscription, as far as quotas and prices know it. Pure.

tests/integration/azure/test_needs.py compares the list with what the stacks register.
"""

from collections import Counter
from dataclasses import dataclass
from typing import Final

from kube_ha.components.azure import prices
from kube_ha.components.azure.managed.levers import LEVERS, Levers
from kube_ha.control_plane.bill import Bill, Item
from kube_ha.control_plane.managed import PLANES
from kube_ha.control_plane.node_pools import node_pools
from kube_ha.settings.stack import Settings

CLUSTER_TAG: Final = "kube-ha:cluster"
"""The tag on all resources of a stack, and on the scale sets that AKS makes for it."""

DISKLESS_CORES: Final = 2
"""So small sizes have less than 128 GiB of their own: AKS puts the system on a managed disk ("Storage options for
applications in AKS").
"""


@dataclass(frozen=True, kw_only=True)
class Pool:
    """Nodes that are alike."""

    setting: str
    """The setting that names their size."""
    type: str
    nodes: int
    zones: tuple[str, ...]
    spot: bool = False
    """Azure counts these for themselves, and makes none beside them for an upgrade."""


@dataclass(frozen=True, kw_only=True)
class Needs:
    """How much of what."""

    pools: tuple[Pool, ...]
    tier: str
    """Of the control plane."""


def needs(settings: Settings, *, grown: bool = False) -> Needs:
    """Of a stack with these settings; `grown` when each pool is as large as its autoscaler may make it."""
    levers, zones = LEVERS[settings.scenario], settings.topology.zones
    own = [tuple(zones), *([(zone,) for zone in zones] if levers.own_system_pool else [])]
    pools = [
        Pool(
            setting="nodes.type",
            type=settings.nodes.type or levers.node_type,
            nodes=settings.nodes.per_zone * len(places),
            zones=places,
        )
        for places in own
    ]
    pools += [
        Pool(
            setting=f"{pool.setting}.types",
            type=pool.types[0],
            nodes=pool.most if grown else pool.fewest,
            zones=tuple(pool.zones),
            spot=pool.spot,
        )
        for pool in node_pools(settings, levers.node_type)
    ]
    return Needs(pools=tuple(pools), tier=PLANES[settings.cloud][settings.scenario].tier)


def namespaces(levers: Levers) -> tuple[str, ...]:
    """Resource providers of which a scenario needs something."""
    return (
        *("Microsoft.Compute", "Microsoft.ContainerService", "Microsoft.Insights"),
        *("Microsoft.ManagedIdentity", "Microsoft.Network"),
        *(("Microsoft.OperationalInsights",) if levers.log_days else ()),
        *(("Microsoft.AlertsManagement", "Microsoft.Monitor") if levers.insights else ()),
        *(("Microsoft.KeyVault",) if levers.etcd_key else ()),
        *(
            ("Microsoft.DataProtection", "Microsoft.KubernetesConfiguration", "Microsoft.Storage")
            if levers.backup
            else ()
        ),
    )


def month(needs: Needs, region: str, *, balanced: bool = True) -> Bill:
    """Its cost, dearest first; `balanced` if AKS makes a load balancer for outbound traffic."""
    machines: Counter[tuple[str, bool]] = Counter()
    for pool in needs.pools:
        machines[pool.type, pool.spot] += pool.nodes
    items = []
    for (kind, spot), count in machines.items():
        hour = prices.machine(kind, region)
        items.append(Item.of_machines(kind, count, hour and hour * prices.HOURS * count, spot=spot))
    if tier := prices.TIER_HOUR[needs.tier]:
        items.append(Item(f"AKS, {needs.tier}", tier * prices.HOURS))
    if balanced:
        way_out = (prices.BALANCER_HOUR + prices.ADDRESS_HOUR) * prices.HOURS
        items.append(Item("load balancer with its address, for what leaves the cluster: 1", way_out))
    if small := sum(pool.nodes for pool in needs.pools if prices.size(pool.type)[1] == DISKLESS_CORES):
        items.append(Item(f"disks of nodes: {small}", prices.DISK_MONTH * small))
    return Bill.of(items, f"Azure's price list of {prices.AS_OF} for {region}")
