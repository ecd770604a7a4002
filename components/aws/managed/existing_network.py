"""Validate an existing VPC and its subnets for an EKS cluster. Creates no resources."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Network
from typing import Final

import pulumi

from kube_ha.components.aws import existing_network
from kube_ha.components.inputs import ASSUMED_RANGE
from kube_ha.components.managed import report_problems
from kube_ha.settings.network import ExistingNetworkSettings
from kube_ha.settings.stack import Settings

FREE_ADDRESSES: Final = 16
"""Minimum number of free IP addresses in each subnet.

AWS recommends this number for the network interfaces of the EKS control plane ("Amazon EKS networking requirements").
Nodes and pods need additional addresses.
"""


@dataclass(frozen=True, kw_only=True)
class ClusterNetwork:
    vpc_id: pulumi.Input[str]
    cidr: str
    """Primary range of the VPC."""
    subnets: Mapping[str, pulumi.Output[str]]
    """Map from zone to private subnet ID."""
    secondary_cidrs: Sequence[str] = ()
    """The VPC's further ranges that contain these subnets."""


def look_up(
    settings: Settings,
    network_settings: ExistingNetworkSettings,
    opts: pulumi.InvokeOptions,
    *,
    is_running: bool = False,
) -> ClusterNetwork:
    """Look up and validate the user's existing VPC and its private subnets.

    A full subnet is only a warning if the cluster is running, because its own pods use the addresses.

    Raises:
        SettingsError: A subnet is unsuitable, or the Service CIDR overlaps the VPC.
    """
    ranges = {"serviceCidr": settings.network.service_cidr}
    vpc = existing_network.look_up_vpc(network_settings, ranges, opts)
    report_problems(vpc.overlaps(ranges), is_running=is_running)
    subnets, blocks = {}, []
    for zone in settings.used_zones:
        setting, subnet = existing_network.describe_subnet(zone, network_settings, opts)
        if subnet.available_ip_address_count < FREE_ADDRESSES:
            free = f"{subnet.id} has {subnet.available_ip_address_count} free addresses"
            problem = (
                f"{setting}: {free}. EKS needs {FREE_ADDRESSES} free IP addresses for its control plane. Each"
                " node and each pod needs one more. "
                + (
                    "Run fewer pods in this zone before an upgrade."
                    if is_running
                    else "Use a subnet with more free addresses."
                )
            )
            report_problems([problem], is_running=is_running)
        subnets[zone] = pulumi.Output.from_input(subnet.id)
        if subnet.cidr_block:
            blocks.append(IPv4Network(subnet.cidr_block))
    return ClusterNetwork(
        vpc_id=network_settings.vpc, cidr=str(vpc.primary), subnets=subnets, secondary_cidrs=vpc.secondary_cidrs(blocks)
    )


def placeholder(settings: Settings, network_settings: ExistingNetworkSettings) -> ClusterNetwork:
    """Return a placeholder network for a preview that cannot look up the real network."""
    subnets = {zone: pulumi.Output.from_input(network_settings.private_subnets[zone]) for zone in settings.used_zones}
    return ClusterNetwork(vpc_id=network_settings.vpc, cidr=str(ASSUMED_RANGE), subnets=subnets)
