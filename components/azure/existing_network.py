"""A network that is there already: looked at before anything is made, and used instead of our own."""

from dataclasses import dataclass
from typing import Any

import pulumi

from kube_ha.components.azure.virtual_network import KEY, Outbound, ResourceId, lacking, outbound, route_table, subnet
from kube_ha.settings.existing_network import CONTROL_PLANE, NODES
from kube_ha.settings.network import ExistingNetworkSettings
from kube_ha.settings.stack import Settings, SettingsError


@dataclass(frozen=True, kw_only=True)
class ExistingNetwork:
    """The outputs of `Network` for an existing network: nothing is made there."""

    nodes_subnet: str
    api_server_subnet: str
    outbound: Outbound


def look(settings: Settings, named: ExistingNetworkSettings, opts: pulumi.InvokeOptions) -> ExistingNetwork:
    """Ask Azure about the network that the settings name.

    Raises:
        SettingsError: a line for each reason why the stack cannot live there.
    """
    network = ask("VirtualNetwork", named.vpc, opts)
    table = route_table(network, named)
    routes = ask("RouteTable", table, opts).get("routes", []) if table else []
    if lines := [f"{line}." for line in lacking(settings, named, network, routes)]:
        raise SettingsError("\n".join(lines))
    ids = {use: f"{network['id']}/subnets/{name}" for use, name in named.private_subnets.items()}
    leaves = outbound(subnet(network, named.private_subnets[NODES]), routes)
    return ExistingNetwork(nodes_subnet=ids[NODES], api_server_subnet=ids[CONTROL_PLANE], outbound=leaves)


def assumed(named: ExistingNetworkSettings) -> ExistingNetwork:
    """Return a typical network, for a preview that cannot look at the real one."""
    ids = {use: f"{named.vpc}/subnets/{name}" for use, name in named.private_subnets.items()}
    return ExistingNetwork(
        nodes_subnet=ids[NODES], api_server_subnet=ids[CONTROL_PLANE], outbound=Outbound.LOAD_BALANCER
    )


def ask(kind: str, identity: str, opts: pulumi.InvokeOptions) -> dict[str, Any]:
    """A resource by its ID, in the words of Azure's own API: `make check` reads the same from there.

    Raises:
        SettingsError: there is none, or it may not be seen.
    """
    named = ResourceId.of(identity)
    arguments = {"resourceGroupName": named.group, f"{kind[0].lower()}{kind[1:]}Name": named.name}
    try:
        found: dict[str, Any] = pulumi.runtime.invoke(f"azure-native:network:get{kind}", arguments, opts).value
    except Exception as error:  # the SDK has no narrower one
        raise SettingsError(
            f"{KEY}.vpc: got {identity}, which cannot be read: {' '.join(str(error).split())}"
        ) from None
    return found
