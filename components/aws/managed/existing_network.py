"""A network that is there already, for a cluster of EKS: its subnets are looked at, and nothing of it is made."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

import pulumi

from kube_ha.components.aws import existing_network
from kube_ha.components.inputs import ASSUMED_RANGE
from kube_ha.settings.network import ExistingNetworkSettings
from kube_ha.settings.stack import Settings, SettingsError

FREE_ADDRESSES: Final = 16
"""In each subnet: what AWS recommends for the cluster's own interfaces (Amazon EKS networking requirements). Nodes and
pods take more."""


@dataclass(frozen=True, kw_only=True)
class Place:
    """A cluster's network and subnets."""

    vpc_id: pulumi.Input[str]
    cidr: str
    """Of the whole VPC."""
    subnets: Mapping[str, pulumi.Output[str]]
    """Zone → private subnet."""


def look(settings: Settings, named: ExistingNetworkSettings, opts: pulumi.InvokeOptions) -> Place:
    """Ask AWS about the network that the settings name.

    Raises:
        SettingsError: a subnet is in another zone or network than named, or full; or Services' range overlaps it.
    """
    vpc = existing_network.range_of(named, {"serviceCidr": settings.network.service_cidr}, opts)
    subnets = {}
    for zone in settings.used_zones:
        setting, found = existing_network.described(zone, named, opts)
        if found.available_ip_address_count < FREE_ADDRESSES:
            free = f"{found.id} has {found.available_ip_address_count} free addresses"
            raise SettingsError(f"{setting}: {free}; EKS takes {FREE_ADDRESSES}, each node and each pod one more.")
        subnets[zone] = pulumi.Output.from_input(found.id)
    return Place(vpc_id=named.vpc, cidr=str(vpc), subnets=subnets)


def assumed(settings: Settings, named: ExistingNetworkSettings) -> Place:
    """Return a typical network, for a preview that cannot look at the real one."""
    subnets = {zone: pulumi.Output.from_input(named.private_subnets[zone]) for zone in settings.used_zones}
    return Place(vpc_id=named.vpc, cidr=str(ASSUMED_RANGE), subnets=subnets)
