"""A network that is there already, of this project or a shared one: looked at before anything is made, and used instead
of our own.
"""

from dataclasses import dataclass, replace
from ipaddress import IPv4Network
from typing import Any

import pulumi

from kube_ha.components.gcp.vpc_network import KEY, lacking, subnetworks
from kube_ha.components.inputs import ASSUMED_RANGE
from kube_ha.settings.existing_network import CONTROL_PLANE, NODES
from kube_ha.settings.network import ExistingNetworkSettings
from kube_ha.settings.stack import Settings, SettingsError


@dataclass(frozen=True, kw_only=True)
class ExistingNetwork:
    """The outputs of `Network` for an existing network: nothing is made there."""

    network: str
    subnetwork: str
    endpoint_subnetwork: str | None
    """None puts the endpoint among the nodes."""
    pod_range: str
    service_range: str
    cidr: IPv4Network
    """Of the nodes."""


def look(settings: Settings, named: ExistingNetworkSettings, opts: pulumi.InvokeOptions) -> ExistingNetwork:
    """Ask Google Cloud about the network that the settings name.

    Raises:
        SettingsError: a line for each reason why the stack cannot live there.
    """
    names = subnetworks(settings, named)
    found = {use: ask(use, name, opts) for use, name in names.items()}
    if lines := [f"{line}." for line in lacking(settings, named, found)]:
        raise SettingsError("\n".join(lines))
    return replace(assumed(settings, named), cidr=IPv4Network(found[NODES]["ipCidrRange"]))


def assumed(settings: Settings, named: ExistingNetworkSettings) -> ExistingNetwork:
    """Return the network as far as its settings describe it, for a preview that cannot look at it."""
    names = subnetworks(settings, named)
    return ExistingNetwork(
        network=named.vpc,
        subnetwork=names[NODES],
        endpoint_subnetwork=names.get(CONTROL_PLANE),
        pod_range=named.pod_range,
        service_range=named.service_range,
        cidr=ASSUMED_RANGE,
    )


def ask(use: str, name: str, opts: pulumi.InvokeOptions) -> dict[str, Any]:
    """A subnetwork, in the words of Google's own API: `make check` reads the same from there.

    Raises:
        SettingsError: there is none, or it may not be seen.
    """
    _, project, _, region, _, subnetwork = name.split("/")
    arguments = {"project": project, "region": region, "name": subnetwork}
    try:
        found: dict[str, Any] = pulumi.runtime.invoke("gcp:compute/getSubnetwork:getSubnetwork", arguments, opts).value
    except Exception as error:  # the SDK has no narrower one
        said = " ".join(str(error).split())
        raise SettingsError(f"{KEY}.privateSubnets.{use}: got {name}, which cannot be read: {said}") from None
    return found
