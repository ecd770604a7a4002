"""The addresses in the network of a local control plane. Pure arithmetic.

The /16 is cut into /24 networks: number 0 is the edge segment with the balancers, number i the i-th zone.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from ipaddress import IPv4Network
from itertools import islice
from typing import Final
from zlib import crc32

from kube_ha.control_plane.numbering import in_order
from kube_ha.control_plane.topology import Topology
from kube_ha.settings.workers import LOCAL_WORKERS, WorkerGroup

VIRTUAL: Final = 10
FIRST_BALANCER: Final = 11
FIRST_MEMBER: Final = 11
FIRST_MASTER: Final = 21
FIRST_WORKER: Final = 101
"""From here on `LOCAL_WORKERS` addresses of each zone are for groups of workers; those below also for machines that
users add themselves."""
BALANCERS: Final = 2


@dataclass(frozen=True)
class Balancer:
    """A machine with HAProxy and Keepalived; it stands on the edge segment and belongs to a zone."""

    name: str
    zone: str
    address: str


@dataclass(frozen=True)
class Worker:
    """A machine of a group of workers."""

    name: str
    zone: str
    address: str


@dataclass(frozen=True)
class Addresses:
    """Every address of a control plane, by name of its machine."""

    machines: Mapping[str, str]
    """Masters and external members."""
    balancers: tuple[Balancer, ...]
    virtual: str | None
    """The balancers' shared address with prefix length; None without balancers."""

    @property
    def endpoint_address(self) -> str:
        """The address for clients."""
        return self.virtual.split("/")[0] if self.virtual else self.machines["master-1"]


def plan(cidr: IPv4Network, topology: Topology) -> Addresses:
    """Addresses of a topology's machines within a /16."""
    edge, *zone_networks = islice(cidr.subnets(new_prefix=24), len(topology.zones) + 1)
    networks = dict(zip(topology.zones, zone_networks, strict=True))
    balancers = tuple(
        Balancer(f"balancer-{n}", zone, str(edge[FIRST_BALANCER + n - 1]))
        for n, zone in enumerate(topology.zones[:BALANCERS], 1)
        if topology.load_balancer
    )
    machines = in_order(topology.masters, networks, FIRST_MASTER)
    if topology.external_etcd:
        machines |= in_order(topology.members, networks, FIRST_MEMBER)
    virtual = f"{edge[VIRTUAL]}/{edge.prefixlen}" if topology.load_balancer else None
    return Addresses(machines=machines, balancers=balancers, virtual=virtual)


def workers(cidr: IPv4Network, zones: tuple[str, ...], groups: Iterable[WorkerGroup]) -> Mapping[str, list[Worker]]:
    """Machines of each group, over its zones in turn.

    An address follows from the machine's name, so that a group that comes or goes moves no machine of another; only
    where two names meet on one does the later take the next.
    """
    networks = dict(zip(zones, islice(cidr.subnets(new_prefix=24), 1, None), strict=False))
    taken: set[str] = set()

    def free(name: str, network: IPv4Network) -> str:
        numbers = ((crc32(name.encode()) + step) % LOCAL_WORKERS for step in range(LOCAL_WORKERS))
        address = next(one for one in (str(network[FIRST_WORKER + number]) for number in numbers) if one not in taken)
        taken.add(address)
        return address

    found: dict[str, list[Worker]] = {}
    for group in groups:
        own = group.zones or zones
        places = [(f"worker-{group.name}-{n + 1}", own[n % len(own)]) for n in range(group.sizes(len(own))[0])]
        found[group.name] = [Worker(name, zone, free(name, networks[zone])) for name, zone in places]
    return found
