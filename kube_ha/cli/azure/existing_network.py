"""Whether a stack can live in the network that it names, and whoever deploys may put it there."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache
from typing import Final

from azure.core.exceptions import HttpResponseError

from kube_ha.cli.azure.session import Azure
from kube_ha.cli.finding import Finding, fact, problem
from kube_ha.components.azure.virtual_network import (
    KEY,
    Outbound,
    Properties,
    flat,
    lacking,
    outbound,
    route_table,
    subnet,
)
from kube_ha.settings.existing_network import NODES
from kube_ha.settings.stack import Settings

LookUp = Callable[[], tuple[Properties, Sequence[Properties]]]
"""The network, and the routes of what leaves its nodes."""

VERSION: Final = "2024-05-01"
GONE: Final = 404

TAKES: Final[Mapping[str, str]] = {
    "Microsoft.Network/virtualNetworks/subnets/join/action": "Network Contributor",
    "Microsoft.Authorization/roleAssignments/write": "Role Based Access Control Administrator",
}
"""Action on each subnet → role that allows it: the program puts the cluster there, and lets its identity in."""


def findings(azure: Azure, settings: Settings, look_up: LookUp) -> Iterator[Finding]:
    """Nothing where the stack makes its own."""
    named = settings.network.existing
    if named is None:
        return
    try:
        network, routes = look_up()
    except HttpResponseError as error:
        if error.status_code != GONE:
            raise
        yield problem(f"{KEY}.vpc: there is no {named.vpc}")
        return
    yield from map(problem, lacking(settings, named, network, routes))
    for name in named.private_subnets.values():
        if found := subnet(network, name):
            yield from rights(azure, found["id"])
    leaves = outbound(subnet(network, named.private_subnets[NODES]), routes)
    yield fact(f"network {network['name']}: what leaves the cluster does so by {leaves}")


def looking_up(azure: Azure, settings: Settings) -> LookUp:
    """A function that looks up the network that the settings name, once."""

    @cache
    def look_up() -> tuple[Properties, Sequence[Properties]]:
        named = settings.network.existing
        assert named  # noqa: S101 - without one nobody asks
        network = flat(azure.get(named.vpc, VERSION))
        table = route_table(network, named)
        return network, flat(azure.get(table, VERSION)).get("routes", []) if table else []

    return look_up


def balanced(settings: Settings, look_up: LookUp) -> bool:
    """Whether AKS makes a load balancer for what leaves the cluster, as it does unless the network has a way out."""
    if (named := settings.network.existing) is None:
        return True
    with suppress(HttpResponseError):
        network, routes = look_up()
        return outbound(subnet(network, named.private_subnets[NODES]), routes) is Outbound.LOAD_BALANCER
    return True


def rights(azure: Azure, subnet: str) -> Iterator[Finding]:
    """Roles that whoever deploys lacks there."""
    for action, role in TAKES.items():
        if not azure.may(action, subnet):
            yield problem(
                f"{azure.who} lacks {action} on a subnet of the network: have its owner run `az role assignment create"
                f" --role '{role}' --scope {subnet} --assignee …`"
            )
