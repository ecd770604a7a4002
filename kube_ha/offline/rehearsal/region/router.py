"""The VPC's router: this process' own network namespace, with a port for each machine and no bridge.

A machine reaches its own subnet through the router too, which answers for every address that it has a route to. So an
address leads to a machine only while EC2 has it assigned there.
"""

import contextlib
from typing import Final

from kube_ha.local.provider import netns
from kube_ha.local.provider.commands import CommandError, ip, run
from kube_ha.offline.rehearsal.region.listing import Instance

DEVICE: Final = "ens5"
"""The name of EC2's first interface on Nitro."""


class Router:
    """Ports and the routes to them."""

    def __init__(self, *own: str) -> None:
        """`own` are the addresses of the region's services."""
        run("sysctl", "-qw", "net.ipv4.ip_forward=1")
        ip(None, ["link set lo up", *(f"address add {address}/32 dev lo" for address in own)])
        self._routes: dict[str, str] = {}
        self._rules = ""

    def plug(self, instance: Instance) -> str:
        """Give a machine a namespace with its interface; the namespace's name."""
        namespace, here = instance.id, port(instance)
        netns.add(namespace)
        ip(None, [f"link add {here} type veth peer name {DEVICE} netns {namespace} address {instance.mac}"])
        for setting in (f"conf.{here}.proxy_arp=1", f"neigh.{here}.proxy_delay=0"):
            run("sysctl", "-qw", f"net.ipv4.{setting}")
        ip(
            None,
            [
                f"address add {gateway(instance)}/{instance.subnet.prefixlen} dev {here} noprefixroute",
                f"link set {here} up",
            ],
        )
        return namespace

    def unplug(self, instance: Instance) -> None:
        """Remove a machine's port and namespace; its routes go with the port."""
        with contextlib.suppress(CommandError):
            ip(None, [f"link delete {port(instance)}"])
        netns.remove(instance.id)
        self._routes = {cidr: way for cidr, way in self._routes.items() if f"dev {port(instance)} " not in way}

    def route(self, instances: list[Instance]) -> None:
        """Send each address to whoever has it, and pods' ranges where the route tables say."""
        wanted = {}
        for instance in instances:
            way = f"dev {port(instance)} "
            wanted.update({f"{address}/32": way for address in instance.addresses})
            wanted.update({str(cidr): f"via {instance.address} {way}onlink" for cidr in instance.pods})
        gone = [f"route delete {cidr}" for cidr in self._routes if cidr not in wanted]
        new = [f"route replace {cidr} {way}" for cidr, way in wanted.items() if self._routes.get(cidr) != way]
        if gone or new:
            ip(None, [*gone, *new])
            self._routes = wanted

    def guard(self, ruleset: str) -> None:
        """Let packets pass by these rules of nftables from now on."""
        if ruleset != self._rules:
            run("nft", "--file", "-", stdin=ruleset)
            self._rules = ruleset


def port(instance: Instance) -> str:
    """The name of a machine's port on the router: names of interfaces have 15 characters."""
    return f"i{instance.id[-12:]}"


def gateway(instance: Instance) -> str:
    """A subnet's first address, as everywhere in AWS."""
    return str(instance.subnet[1])
