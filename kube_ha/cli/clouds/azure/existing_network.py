"""Checks that an existing virtual network suits the stack, and that the caller may deploy into it."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache
from typing import Final

from azure.core.exceptions import HttpResponseError

from kube_ha.components.azure.virtual_network import (
    KEY,
    Outbound,
    Properties,
    find_problems,
    find_subnet,
    flatten,
    route_table,
)
from kube_ha.components.azure.virtual_network import outbound_type as outbound
from kube_ha.operations.base.finding import Finding, fact, problem
from kube_ha.operations.clouds.azure.session import Azure
from kube_ha.settings.rules.existing_network import NODES
from kube_ha.settings.stack import Settings

LookUp = Callable[[], tuple[Properties, Sequence[Properties]]]
"""Function that returns the virtual network and the routes of the node subnet."""

VERSION: Final = "2024-05-01"
NOT_FOUND: Final = 404

REQUIRED_ACTIONS: Final[Mapping[str, str]] = {
    "Microsoft.Network/virtualNetworks/subnets/join/action": "Network Contributor",
    "Microsoft.Authorization/roleAssignments/write": "Role Based Access Control Administrator",
}
"""Maps each required Azure permission to a role that grants it.

The user needs these permissions on the existing subnets. `join/action` lets Pulumi place the cluster in a subnet.
`roleAssignments/write` lets Pulumi give the cluster's managed identity access to the subnet.
"""


def findings(azure: Azure, settings: Settings, look_up: LookUp) -> Iterator[Finding]:
    existing = settings.network.existing
    if existing is None:
        return
    try:
        network, routes = look_up()
    except HttpResponseError as error:
        if error.status_code != NOT_FOUND:
            raise
        yield problem(f"{KEY}.vpc: {existing.vpc} not found")
        return
    yield from map(problem, find_problems(settings, existing, network, routes))
    for name in existing.private_subnets.values():
        if properties := find_subnet(network, name):
            yield from check_permissions(azure, properties["id"])
    outbound_type = outbound(find_subnet(network, existing.private_subnets[NODES]), routes)
    yield fact(f"AKS will send outbound traffic from network {network['name']} with outboundType={outbound_type}")


def network_lookup(azure: Azure, settings: Settings) -> LookUp:

    @cache
    def look_up() -> tuple[Properties, Sequence[Properties]]:
        existing = settings.network.existing
        assert existing  # noqa: S101 - only called if a network is configured
        network = flatten(azure.get(existing.vpc, VERSION))
        table = route_table(network, existing)
        return network, flatten(azure.get(table, VERSION)).get("routes", []) if table else []

    return look_up


def uses_outbound_balancer(settings: Settings, look_up: LookUp) -> bool:
    """Return whether AKS creates a load balancer for outbound traffic.

    AKS creates one unless the user's existing network has its own route to the internet.
    """
    if (existing := settings.network.existing) is None:
        return True
    with suppress(HttpResponseError):
        network, routes = look_up()
        return outbound(find_subnet(network, existing.private_subnets[NODES]), routes) is Outbound.LOAD_BALANCER
    return True


def check_permissions(azure: Azure, subnet: str) -> Iterator[Finding]:
    for action, role in REQUIRED_ACTIONS.items():
        if not azure.is_allowed(action, subnet):
            yield problem(
                f"{azure.principal} lacks the permission {action} on one of the stack's subnets. Ask the"
                f" network's owner to run `az role assignment create --role '{role}' --scope {subnet}"
                " --assignee …`"
            )
