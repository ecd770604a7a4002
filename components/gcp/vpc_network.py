"""A subnetwork of somebody else, as Google Cloud describes it, and what a stack lacks there. Pure.

The official provider and Google's API say the same of it. Ranges of a network never overlap: Google makes none that do.
"""

from collections.abc import Iterator, Mapping
from ipaddress import IPv4Network
from typing import Any, Final

from kube_ha.components.gcp.managed.pools import pools
from kube_ha.settings.existing_network import NODES
from kube_ha.settings.network import ExistingNetworkSettings
from kube_ha.settings.stack import NAMESPACE, Settings

RESERVED: Final = 4
"""Addresses of each primary range that Google keeps ("Subnets", unusable addresses)."""
NODE_PREFIX: Final = 24
"""Each node's share of the pods' range: room for the 110 pods that GKE has on one unless told otherwise."""

KEY: Final = f"{NAMESPACE}:network.existing"

Properties = Mapping[str, Any]


def host(network: str) -> str:
    """The project that has a network, which another one may use (Shared VPC)."""
    return network.split("/")[1]


def subnetworks(settings: Settings, named: ExistingNetworkSettings) -> dict[str, str]:
    """Use → subnetwork, by its name all over Google Cloud."""
    place = f"projects/{host(named.vpc)}/regions/{settings.region}/subnetworks"
    return {use: f"{place}/{name}" for use, name in named.private_subnets.items()}


def secondary(nodes: Properties) -> dict[str, IPv4Network]:
    """Name → range, of those beside the nodes' own."""
    return {one["rangeName"]: IPv4Network(one["ipCidrRange"]) for one in nodes.get("secondaryIpRanges") or []}


def lacking(settings: Settings, named: ExistingNetworkSettings, found: Mapping[str, Properties]) -> Iterator[str]:
    """The problems that a stack would have there, a line each.

    Args:
        named: what the stack says of it.
        found: use → subnetwork.
    """
    for use, subnetwork in found.items():
        if not subnetwork["network"].endswith(f"/{named.vpc}") and subnetwork["network"] != named.vpc:
            network = subnetwork["network"].partition("/v1/")[2] or subnetwork["network"]
            yield f"{KEY}.privateSubnets.{use}: {subnetwork['name']} is in {network}; name one of {named.vpc}"
    yield from of_nodes(settings, found[NODES])
    yield from of_pods(settings, named, found[NODES])


def of_nodes(settings: Settings, nodes: Properties) -> Iterator[str]:
    """The problems of the nodes' subnetwork itself."""
    key, name = f"{KEY}.privateSubnets.{NODES}", nodes["name"]
    if not nodes.get("privateIpGoogleAccess"):
        yield (
            f"{key}: {name} has no Private Google Access, by which nodes without public addresses reach Google's APIs;"
            f" switch it on"
        )
    wanted = sum(pool.most + 1 for pool in pools(settings))
    room = IPv4Network(nodes["ipCidrRange"]).num_addresses - RESERVED
    if room < wanted:
        yield (
            f"{key}: {name} has {room} addresses; the stack takes up to {wanted}, one for each node and more while an"
            " upgrade rolls"
        )


def of_pods(settings: Settings, named: ExistingNetworkSettings, nodes: Properties) -> Iterator[str]:
    """The problems of its secondary ranges."""
    there = secondary(nodes)
    for key, name in {"podRange": named.pod_range, "serviceRange": named.service_range}.items():
        if name not in there:
            known = ", ".join(there) or "none"
            yield f"{KEY}.{key}: {nodes['name']} has no secondary range {name}; there are: {known}"
    if named.pod_range == named.service_range:
        yield f"{KEY}.serviceRange: got {named.service_range}, which is podRange too; GKE takes a range for each"
    wanted = sum(pool.most for pool in pools(settings))
    if (pods := there.get(named.pod_range)) and (room := 2**NODE_PREFIX // 2**pods.prefixlen) < wanted:
        yield (
            f"{KEY}.podRange: {named.pod_range} is {pods}, which has room for the pods of {room} nodes; the stack has"
            f" up to {wanted}"
        )
