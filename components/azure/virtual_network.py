"""A virtual network of somebody else, as Azure describes it: what a stack lacks there, and how traffic leaves. Pure.

The official provider and Azure's REST API say the same of it, but that the API has a level `properties` more (`flat`).
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from ipaddress import IPv4Network
from typing import Any, Final, Self

from kube_ha.components.azure.managed.levers import LEVERS
from kube_ha.components.azure.needs import needs
from kube_ha.components.registry import Cloud
from kube_ha.control_plane.managed import RESERVED_RANGES
from kube_ha.settings.existing_network import CONTROL_PLANE, NODES
from kube_ha.settings.network import ExistingNetworkSettings
from kube_ha.settings.stack import NAMESPACE, Settings

API_SERVER_PREFIX: Final = 28
"""The least that API Server VNet Integration takes (Microsoft Learn, aks/api-server-vnet-integration)."""
DELEGATED: Final = "Microsoft.ContainerService/managedClusters"
"""To whom the API server's subnet is."""
STORAGE: Final = "Microsoft.Storage"

RESERVED: Final = 5
"""Addresses of each subnet that Azure keeps ("Virtual network FAQ")."""
EVERYWHERE: Final = "0.0.0.0/0"

KEY: Final = f"{NAMESPACE}:network.existing"

Properties = Mapping[str, Any]


class Outbound(StrEnum):
    """How what leaves a cluster does so, as AKS names it ("Outbound types in AKS")."""

    LOAD_BALANCER = "loadBalancer"
    """AKS makes it, with a public address."""
    NAT_GATEWAY = "userAssignedNATGateway"
    ROUTE = "userDefinedRouting"


@dataclass(frozen=True)
class ResourceId:
    """The parts of a resource's ID."""

    subscription: str
    group: str
    name: str

    @classmethod
    def of(cls, identity: str) -> Self:
        _, _, subscription, _, group, *_, name = identity.split("/")
        return cls(subscription, group, name)


def flat(found: Any) -> Any:
    """An answer of the REST API as the provider has it."""
    if isinstance(found, list):
        return [flat(one) for one in found]
    if not isinstance(found, dict):
        return found
    return {name: flat(value) for name, value in {**found, **found.get("properties", {})}.items()}


def subnet(network: Properties, name: str) -> Properties | None:
    """One of the network's. Azure's names know no case."""
    return next((one for one in network.get("subnets", []) if one["name"].lower() == name.lower()), None)


def route_table(network: Properties, named: ExistingNetworkSettings) -> str | None:
    """ID of the one that the nodes' subnet has; None where it has none."""
    nodes = subnet(network, named.private_subnets[NODES])
    return nodes["routeTable"]["id"] if nodes and nodes.get("routeTable") else None


def ranges(found: Properties) -> list[IPv4Network]:
    """Of a subnet, or of an address space."""
    prefixes = found.get("addressPrefixes") or [found.get("addressPrefix")]
    return [IPv4Network(prefix) for prefix in prefixes if prefix and ":" not in prefix]


def next_hop(routes: Sequence[Properties]) -> str | None:
    """Type of what traffic to the internet is sent to; None where no route says."""
    return next((one["nextHopType"] for one in routes if one["addressPrefix"] == EVERYWHERE), None)


def outbound(nodes: Properties | None, routes: Sequence[Properties]) -> Outbound:
    """How traffic leaves a subnet. A route to an appliance or a gateway comes before a NAT gateway ("What is Azure NAT
    Gateway?").
    """
    if next_hop(routes) in ("VirtualAppliance", "VirtualNetworkGateway"):
        return Outbound.ROUTE
    return Outbound.NAT_GATEWAY if nodes and nodes.get("natGateway") else Outbound.LOAD_BALANCER


def lacking(
    settings: Settings, named: ExistingNetworkSettings, network: Properties, routes: Sequence[Properties]
) -> Iterator[str]:
    """The problems that a stack would have there, a line each.

    Args:
        named: what the stack says of it.
        routes: of the nodes' subnet.
    """
    name = network["name"]
    if network["location"] != settings.region:
        yield f"{KEY}.vpc: {name} is in {network['location']}; name one in {settings.region}, the stack's region"
    if (network.get("encryption") or {}).get("enabled"):
        yield f"{KEY}.vpc: {name} is encrypted, which AKS does not support for its API server; name another"
    yield from overlaps(settings, network)
    looks = {NODES: of_nodes, CONTROL_PLANE: of_control_plane}
    for use, look in looks.items():
        wanted = named.private_subnets[use]
        key = f"{KEY}.privateSubnets.{use}"
        if (found := subnet(network, wanted)) is None:
            there = ", ".join(one["name"] for one in network.get("subnets", [])) or "none"
            yield f"{key}: {name} has no subnet {wanted}; there are: {there}"
        else:
            yield from (f"{key}: {wanted} {what}" for what in look(settings, found))
    if next_hop(routes) == "None":
        yield (
            f"{KEY}.privateSubnets.{NODES}: its route table drops what goes to {EVERYWHERE}; nodes need a way out: to a"
            " firewall, by a NAT gateway, or no such route"
        )


def overlaps(settings: Settings, network: Properties) -> Iterator[str]:
    """Ranges of pods or Services that are in use already, here or in a peered network."""
    spaces = {network["name"]: network["addressSpace"]}
    for peering in network.get("virtualNetworkPeerings") or []:
        spaces[f"its peering {peering['name']}"] = peering.get("remoteAddressSpace") or {}
    given = {"podCidr": settings.network.pod_cidr, "serviceCidr": settings.network.service_cidr}
    for where, space in spaces.items():
        for block in ranges(space):
            for key, ours in given.items():
                if ours.overlaps(block):
                    yield f"{NAMESPACE}:network.{key}: got {ours}, which overlaps {block} of {where}; choose another"
    for block in ranges(network["addressSpace"]):
        for reserved in RESERVED_RANGES[Cloud.AZURE]:
            if block.overlaps(reserved):
                yield f"{KEY}.vpc: {network['name']} has {block}, of which AKS reserves {reserved}; name another"


def of_nodes(settings: Settings, found: Properties) -> Iterator[str]:
    """The problems of the nodes' subnet."""
    if found.get("delegations"):
        yield f"is delegated to {found['delegations'][0]['serviceName']}; nodes take one that is not"
    pools = needs(settings, grown=True).pools
    wanted = sum(pool.nodes + (0 if pool.spot else 1) for pool in pools)
    room = sum(block.num_addresses - RESERVED for block in ranges(found))
    if room < wanted:
        yield f"has {room} addresses; the stack takes up to {wanted}, one for each node and more while an upgrade rolls"
    services = {one["service"] for one in found.get("serviceEndpoints") or []}
    if LEVERS[settings.scenario].backup and not services & {STORAGE, f"{STORAGE}.Global"}:
        yield f"has no service endpoint {STORAGE}, by which backups reach their storage account; add it"


def of_control_plane(settings: Settings, found: Properties) -> Iterator[str]:
    """The problems of the API server's subnet ("API Server VNet Integration", bring your own virtual network)."""
    services = [one["serviceName"] for one in found.get("delegations") or []]
    if DELEGATED.lower() not in map(str.lower, services):
        yield f"is delegated to {', '.join(services) or 'nothing'}; AKS takes one that is delegated to {DELEGATED}"
    if not any(block.prefixlen <= API_SERVER_PREFIX for block in ranges(found)):
        yield f"has {', '.join(map(str, ranges(found)))}; AKS takes a /{API_SERVER_PREFIX} or larger"
