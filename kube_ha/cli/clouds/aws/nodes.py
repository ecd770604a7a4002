"""Calculates the fixed addresses of the control plane nodes on AWS. Works before the stack is deployed."""

from collections.abc import Mapping
from ipaddress import IPv4Network

from kube_ha.components.aws import addresses
from kube_ha.operations.clouds.aws.session import Aws, explain_errors
from kube_ha.settings.stack import Settings


def reserved_addresses(settings: Settings, provider: Mapping[str, str]) -> Mapping[str, str]:
    """Return each etcd member's address by name. With stacked etcd, these are the control plane nodes' addresses.

    Raises:
        RefusedError: The subnets of an existing VPC could not be looked up.
    """
    existing, topology = settings.network.existing, settings.topology
    if existing is None:
        return addresses.plan(settings.network.cidr, topology).members
    subnets = {existing.private_subnets[zone]: zone for zone in settings.chosen_zones}
    aws = Aws(settings.region, provider)
    with explain_errors(aws.profile):
        described = aws.client("ec2").describe_subnets(SubnetIds=list(subnets))["Subnets"]
    ranges = {subnets[subnet["SubnetId"]]: addresses.reserved(IPv4Network(subnet["CidrBlock"])) for subnet in described}
    return addresses.members({zone: ranges[zone] for zone in settings.chosen_zones}, topology)
