"""A stack's demand on a project on Google Cloud, as far as quotas and prices know it. Pure.

tests/integration/gcp/test_published.py compares the list with what the stacks register.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass

from kube_ha.components.gcp import prices
from kube_ha.components.gcp.managed.pools import pools
from kube_ha.components.registry import Cloud
from kube_ha.control_plane.bill import Bill, Item
from kube_ha.control_plane.managed import PLANES
from kube_ha.settings.stack import Settings


@dataclass(frozen=True)
class Machine:
    """As quotas and prices tell them apart."""

    kind: str
    spot: bool


@dataclass(frozen=True, kw_only=True)
class Needs:
    """How much of what."""

    machines: Mapping[Machine, int]
    disk_gb: int
    largest_disk_gb: int
    """Of a node. An upgrade makes one node more before it removes an old one."""
    tier: str
    own_network: bool
    """Whether it makes one, with a way out."""


def needs(settings: Settings, *, grown: bool = False) -> Needs:
    """Of a stack with these settings; `grown` when each pool is as large as its autoscaler may make it."""
    machines: Counter[Machine] = Counter()
    disk, largest = 0, 0
    for pool in pools(settings):
        count = pool.most if grown else pool.fewest
        machines[Machine(pool.machine_type, pool.spot)] += count
        disk += pool.disk_gb * count
        largest = max(largest, pool.disk_gb)
    return Needs(
        machines=machines,
        disk_gb=disk,
        largest_disk_gb=largest,
        tier=PLANES[Cloud.GCP][settings.scenario].tier,
        own_network=settings.network.existing is None,
    )


def month(needs: Needs, region: str) -> Bill:
    """Its cost, dearest first."""
    count = sum(needs.machines.values())
    items = [
        Item.of_machines(
            one.kind, many, price * many if (price := prices.machine(one.kind, region)) else None, spot=one.spot
        )
        for one, many in needs.machines.items()
        if many
    ]
    items += [
        Item(f"GKE, {needs.tier}", prices.GKE_HOUR * prices.HOURS),
        Item(f"GB of disk: {needs.disk_gb}", needs.disk_gb * prices.REGIONS[region].disk),
    ]
    if needs.own_network:
        way_out = (prices.GATEWAY_HOUR * count + prices.ADDRESS_HOUR) * prices.HOURS
        items.append(Item(f"Cloud NAT with its address, nodes behind it: {count}", way_out))
    return Bill.of(items, f"Google's price list of {prices.AS_OF} for {region}")
