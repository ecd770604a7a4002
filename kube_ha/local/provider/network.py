"""Networks in the kernel: a router, an edge segment and zones as namespaces, joined by veths.

host ─ kha-… ─ router ┬ seg0 ─ wan ─ bridge (edge)
                      ├ seg1 ─ wan ─ bridge (first zone) ─ port21 ─ eth0 (a machine)
                      ├ …
                      └ outside (outside.py)
"""

import contextlib
import json
from collections.abc import Sequence
from ipaddress import IPv4Address, IPv4Network

from kube_ha.local.provider import netns, outside
from kube_ha.local.provider.addresses import Addresses, Segment, host_interface, port, prefix, router
from kube_ha.local.provider.commands import CommandError, ip, run
from kube_ha.local.provider.cuts import UPLINK, Cable
from kube_ha.local.provider.specs import Slot

METADATA_ADDRESS = "169.254.169.254"
"""The address of clouds' metadata services, and of this one's machine API."""


def ensure(addresses: Addresses) -> None:
    """Make what is missing of a network; machines and their traffic are not touched."""
    if not netns.path(addresses.router_namespace).exists():
        _make_router(addresses)
    for segment in addresses.segments:
        if not netns.path(segment.namespace).exists():
            _make_segment(addresses, segment)
    try:
        outside.open_for(addresses)
    except (CommandError, OSError) as error:
        # A cluster runs without it, on the images that it has.
        print(f"network {addresses.name} has no way out: {error}", flush=True)


def remove(addresses: Addresses) -> None:
    """Remove all of a network, machines' namespaces included."""
    sweep(addresses.name)


def sweep(network: str) -> None:
    """Remove every namespace that is named as of this network, and the host's link to it."""
    outside.close_for(router(network))
    for name in netns.names(prefix(network)):
        netns.remove(name)
    # A connection that was closed while its other end was gone keeps its namespace, and the link, for minutes.
    with contextlib.suppress(CommandError):
        run("ip", "link", "delete", host_interface(network))


def _make_router(addresses: Addresses) -> None:
    namespace = addresses.router_namespace
    # That of a router which vanished would be taken for this one's.
    outside.close_for(namespace)
    netns.add(namespace)
    run("ip", "netns", "exec", namespace, "sysctl", "-qw", "net.ipv4.ip_forward=1")
    ip(namespace, [f"address add {METADATA_ADDRESS}/32 dev lo"])
    link = addresses.host_interface
    with contextlib.suppress(CommandError):
        run("ip", "link", "delete", link)
    ip(
        None,
        [
            f"link add {link} type veth peer name host netns {namespace}",
            f"address add {addresses.host_link}/30 dev {link}",
            f"link set {link} up",
        ],
    )
    ip(namespace, [f"address add {addresses.router_link}/30 dev host", "link set host up"])
    ip(None, [f"route add {addresses.cidr} via {addresses.router_link} dev {link} src {addresses.host_link}"])


def _make_segment(addresses: Addresses, segment: Segment) -> None:
    netns.add(segment.namespace)
    ip(
        segment.namespace,
        [
            "link add bridge type bridge stp_state 0 forward_delay 0",
            "link set bridge up",
            f"link add {UPLINK} type veth peer name {segment.router_interface} netns {addresses.router_namespace}",
            f"link set {UPLINK} master bridge up",
        ],
    )
    ip(
        addresses.router_namespace,
        [
            f"address add {segment.gateway}/{segment.cidr.prefixlen} dev {segment.router_interface}",
            f"link set {segment.router_interface} up",
        ],
    )


def plug(addresses: Addresses, slot: Slot) -> None:
    """Give a slot's machine a new namespace with `eth0`, its address and a default route."""
    unplug(addresses, slot.machine)
    segment, machine = addresses.segment(slot), addresses.machine_namespace(slot.machine)
    netns.add(machine)
    ip(
        segment.namespace,
        [
            f"link add {port(slot)} type veth peer name eth0 netns {machine} address {hardware_address(slot)}",
            f"link set {port(slot)} master bridge up",
        ],
    )
    ip(
        machine,
        [
            f"address add {slot.address}/{segment.cidr.prefixlen} dev eth0",
            "link set eth0 up",
            f"route add default via {segment.gateway}",
        ],
    )


def hardware_address(slot: Slot) -> str:
    """A slot's MAC address: the same for every incarnation, so that neighbours need not learn the new machine first."""
    return ":".join(["02", "6b", *(f"{byte:02x}" for byte in slot.address.packed)])


def unplug(addresses: Addresses, machine: str) -> None:
    """Remove a machine's namespace and with it its port."""
    namespace = addresses.machine_namespace(machine)
    if netns.path(namespace).exists():
        # The interface first: a namespace outlives its name while a dying process is in it, and would hold the port.
        with contextlib.suppress(CommandError):
            run("ip", "-n", namespace, "link", "delete", "eth0")
        netns.remove(namespace)


def rewire(cable: Cable, commands: Sequence[Sequence[str]]) -> None:
    """Run the commands that cut or heal a cable.

    A machine between two boots has no cable, and that is no error: its next one is whole, until it is cut again.
    """
    for command in commands:
        try:
            run(*command)
        except CommandError:
            links = json.loads(run("ip", "-n", cable.namespace, "-json", "link", "show"))
            if all(link["ifname"] != cable.interface for link in links):
                return
            run(*command)  # It may have been plugged in meanwhile.


def route(addresses: Addresses, cidr: IPv4Network, slot: Slot) -> None:
    """Send `cidr` to a slot's machine."""
    interface = addresses.segment(slot).router_interface
    ip(addresses.router_namespace, [f"route replace {cidr} via {slot.address} dev {interface}"])


def blackhole(addresses: Addresses, cidr: IPv4Network) -> None:
    """Drop what goes to `cidr` and has no narrower route: the host's own network may have these addresses too."""
    ip(addresses.router_namespace, [f"route replace blackhole {cidr}"])


def routes(addresses: Addresses) -> dict[IPv4Network, IPv4Address]:
    """The router's routes to machines: CIDR → the machine's address."""
    entries = json.loads(run("ip", "-n", addresses.router_namespace, "-json", "-4", "route", "show"))
    return {
        IPv4Network(entry["dst"]): IPv4Address(entry["gateway"])
        for entry in entries
        if "gateway" in entry and entry["dst"] != "default"
    }


def end_route(addresses: Addresses, cidr: IPv4Network, via: IPv4Address) -> None:
    """Send `cidr` nowhere, if it goes to the machine at `via`; a route that is gone is fine."""
    if routes(addresses).get(cidr) == via:
        with contextlib.suppress(CommandError):
            ip(addresses.router_namespace, [f"route delete {cidr} via {via}"])


def unroute(addresses: Addresses, slot: Slot) -> None:
    """Remove all routes to a slot's machine."""
    ip(addresses.router_namespace, [f"route flush via {slot.address}"])
