"""A network's addresses, and its names in the kernel. Pure arithmetic.

x.y.0.0/24     edge segment, router at .1
x.y.i.0/24     zone number i (from 1), router at .1
x.y.254.0/24   link to the outside, which translates the router's address
x.y.255.0/30   link to the host: router .1, host .2
"""

import hashlib
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Network

from kube_ha.local.provider.specs import Network, Slot

EDGE = "edge"
OUTSIDE_NUMBER = 254
HOST_LINK_NUMBER = 255


@dataclass(frozen=True)
class Segment:
    """A bridge in a namespace of its own, joined to the router by a veth."""

    name: str
    """`edge`, or the zone's name."""
    cidr: IPv4Network
    namespace: str
    router_interface: str
    """The router's end of the veth; the segment's own end is always called `wan`."""

    @property
    def gateway(self) -> IPv4Address:
        """The router's address in this segment."""
        return self.cidr[1]


class Addresses:
    """All names and addresses of one network."""

    def __init__(self, network: Network) -> None:
        self.name = network.name
        self.cidr = IPv4Network(network.cidr)
        blocks = list(self.cidr.subnets(new_prefix=24))
        self.router_namespace = router(network.name)
        self.edge = Segment(EDGE, blocks[0], f"kha-{network.name}.edge", "seg0")
        self.zones = {
            zone: Segment(zone, blocks[number], f"kha-{network.name}.z.{zone}", f"seg{number}")
            for number, zone in enumerate(network.zones, 1)
        }
        self.outside = blocks[OUTSIDE_NUMBER]
        link = next(blocks[HOST_LINK_NUMBER].subnets(new_prefix=30))
        self.router_link, self.host_link = link[1], link[2]
        self.host_interface = host_interface(network.name)

    @property
    def segments(self) -> list[Segment]:
        """The edge segment and all zones."""
        return [self.edge, *self.zones.values()]

    def segment(self, slot: Slot) -> Segment:
        """The network segment of a slot's machine."""
        return self.edge if slot.edge else self.zones[slot.zone]

    def machine_namespace(self, machine: str) -> str:
        """The network namespace of a machine."""
        return f"kha-{self.name}.m.{machine}"


def port(slot: Slot) -> str:
    """The machine's port on its segment's bridge: named by the last byte of its address."""
    return f"port{int(slot.address) & 0xFF}"


def host_interface(network: str) -> str:
    """This host's end of its link to a network. Interface names end at 15 characters, which a network's may exceed."""
    return "kha-" + hashlib.sha256(network.encode()).hexdigest()[:10]


def router(network: str) -> str:
    """The network namespace of a network's router."""
    return f"{prefix(network)}router"


def prefix(network: str) -> str:
    """The prefix of all namespaces of a network. Names have no dot, so no other network matches."""
    return f"kha-{network}."
