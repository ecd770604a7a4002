"""A stack's demand on an AWS account, as far as quotas and prices know it. Pure.

tests/integration/aws/test_needs.py compares the list with what the stacks register.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from kube_ha.components.aws import endpoints, prices
from kube_ha.components.aws.managed.levers import LEVERS
from kube_ha.components.aws.sizes import DEFAULTS, ROOT_GIB, VOLUME_GIB, WORKER_GIB, WORKERS
from kube_ha.components.registry import Management
from kube_ha.control_plane import machine_groups
from kube_ha.control_plane.bill import Bill, Item
from kube_ha.control_plane.managed import PLANES
from kube_ha.control_plane.node_pools import node_pools
from kube_ha.control_plane.scenarios import Scenario
from kube_ha.control_plane.secret_readers import readers
from kube_ha.node.boot.machine import Role
from kube_ha.settings.stack import Settings

NODE_GIB: Final = 50
"""A node's disk (components/aws/managed/node_group.py, which has the reason)."""

SETTINGS: Final = {Role.MASTER: "machines.masterType", Role.MEMBER: "machines.memberType"}
"""The setting that names the type of a role's machines."""
NODES: Final = "nodes.type"


@dataclass(frozen=True, kw_only=True)
class Needs:
    """How much of what."""

    machines: Mapping[str, int]
    """Type → how many."""
    spot: Mapping[str, int] = field(default_factory=dict)
    """The same of spot machines, for which AWS has quotas and prices of their own."""
    zones: tuple[str, ...]
    networks: int
    gateways: int
    """NAT gateways, each with a public address, and none in the same zone as another."""
    endpoints: int
    """Interface endpoints, counted in every zone."""
    balancers: int
    public_zones: int
    """In which a public load balancer has an address; no quota counts it."""
    disk_gib: int
    secrets: int
    managed: str | None
    """Tier of the control plane that EKS runs."""


def types(settings: Settings) -> Mapping[str, Sequence[str]]:
    """Setting → the types of machines that it may be, best first: the first that all zones of the stack have."""
    if settings.control_plane is Management.MANAGED:
        return {NODES: [settings.nodes.type] if settings.nodes.type else LEVERS[settings.scenario].node_types}
    named = {Role.MASTER: settings.machines.master_type, Role.MEMBER: settings.machines.member_type}
    roles = (Role.MASTER, Role.MEMBER) if settings.topology.external_etcd else (Role.MASTER,)
    defaults = next(iter(DEFAULTS.values()))
    return {SETTINGS[role]: [name] if (name := named[role]) else defaults[settings.scenario, role] for role in roles}


def pool_types(settings: Settings) -> Iterator[tuple[str, Sequence[str], Sequence[str]]]:
    """Of the groups of workers on EKS: setting, the types that their machines may be as in `types`, and their zones. A
    group may name several, and takes them all.
    """
    for pool in node_pools(settings) if settings.control_plane is Management.MANAGED else ():
        named: list[Sequence[str]] = [(name,) for name in pool.types]
        for names in named or [LEVERS[settings.scenario].node_types]:
            yield f"{pool.setting}.types", names, pool.zones


def types_of_workers(settings: Settings) -> Mapping[str, tuple[Sequence[str], Sequence[str]]]:
    """Of the groups of workers beside a control plane of our own: setting → the types that their machines may be, best
    first, and its zones, each of which has to have one of them.
    """
    if settings.control_plane is Management.MANAGED:
        return {}
    defaults = next(iter(WORKERS.values()))[settings.scenario]
    return {
        f"workers[{number}].types": (group.types or defaults, group.zones or settings.used_zones)
        for number, group in enumerate(settings.workers)
    }


def needs(settings: Settings, chosen: Mapping[str, str] | None = None, *, grown: bool = False) -> Needs:
    """Of a stack with these settings.

    Args:
        chosen: the types of machines that were chosen from `types`, `pool_types` and `types_of_workers`.
        grown: whether each group of workers is as large as an autoscaler may make it.
    """
    chosen = chosen or first_choice(settings)
    spot: Counter[str] = Counter()
    topology, frugal = settings.topology, settings.scenario is Scenario.DEVELOPMENT
    zones = topology.zones
    own_network = settings.network.existing is None
    public = settings.load_balancer.public and settings.control_plane is Management.SELF_MANAGED
    if settings.control_plane is Management.MANAGED:
        count = settings.nodes.per_zone * len(zones)
        machines = Counter({chosen[NODES]: count})
        for pool in node_pools(settings):
            size = pool.most if grown else pool.fewest
            (spot if pool.spot else machines)[chosen[f"{pool.setting}.types"]] += size
            count += size
        disk, secrets = count * NODE_GIB, 0
        services: Sequence[str] = endpoints.EKS
    else:
        groups = machine_groups.groups(topology)
        machines = Counter(chosen[SETTINGS[group.role]] for group in groups for _ in group.machines)
        disk = sum(ROOT_GIB[group.role] * len(group.machines) + VOLUME_GIB * group.durable for group in groups)
        for workers, (setting, (_, within)) in zip(settings.workers, types_of_workers(settings).items(), strict=True):
            size = workers.sizes(len(within))[grown]
            (spot if workers.spot else machines)[chosen[setting]] += size
            disk += WORKER_GIB * size
        secrets = len(readers(external_etcd=topology.external_etcd)) + 1  # that of the workers
        services = endpoints.SELF_MANAGED[settings.scenario]
    return Needs(
        machines=machines,
        spot=spot,
        zones=tuple(zones),
        networks=int(own_network),
        gateways=(1 if frugal else len(zones)) if own_network else 0,
        endpoints=len(services) * len(zones) if own_network and not frugal else 0,
        balancers=int(topology.load_balancer) + public + (settings.load_balancer.certificate is not None),
        public_zones=len(zones) * public,
        disk_gib=disk,
        secrets=secrets,
        managed=tier(settings),
    )


def first_choice(settings: Settings) -> dict[str, str]:
    """Setting → the best type of machines that it may be, whatever the region has."""
    pools = {setting: names[0] for setting, names, _ in reversed([*pool_types(settings)])}
    workers = {setting: names[0] for setting, (names, _) in types_of_workers(settings).items()}
    return {setting: names[0] for setting, names in types(settings).items()} | pools | workers


def tier(settings: Settings) -> str | None:
    """Of a control plane that EKS runs."""
    managed = settings.control_plane is Management.MANAGED
    return PLANES[settings.cloud][settings.scenario].tier if managed else None


def month(needs: Needs, region: str, *, extended: bool = False) -> Bill:
    """Its cost, dearest first; `extended` if the version of EKS is past its standard support."""
    whose, price = prices.of(region)
    hours = prices.HOURS
    items = [
        Item.of_machines(kind, count, price.machine[kind] * count * hours if kind in price.machine else None, spot=spot)
        for spot, machines in ((False, needs.machines), (True, needs.spot))
        for kind, count in machines.items()
        if count
    ]
    if needs.managed:
        items.append(Item(f"EKS, {needs.managed}", prices.EKS_HOUR[needs.managed] * hours))
    if extended:
        items.append(Item("EKS, extended support", prices.EKS_EXTENDED_HOUR * hours))
    counted = {
        "interface endpoints, counted in every zone": (needs.endpoints, price.endpoint * hours),
        "NAT gateways with their addresses": (needs.gateways, (price.gateway + price.address) * hours),
        "load balancers": (needs.balancers, price.balancer * hours),
        "public addresses of the load balancer": (needs.public_zones, price.address * hours),
        "GiB of disk": (needs.disk_gib, price.disk),
        "secrets": (needs.secrets, prices.SECRET_MONTH),
        "keys": (1, prices.KEY_MONTH),
    }
    items += [Item(f"{what}: {count}", count * each) for what, (count, each) in counted.items() if count]
    source = f"AWS's price list of {prices.AS_OF} for {whose}"
    return Bill.of(items, source if whose == region else f"an estimate for {region} by {source}")
