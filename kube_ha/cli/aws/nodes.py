"""The addresses of the control plane nodes on AWS: by arithmetic, also before anything is made."""

from collections.abc import Mapping
from ipaddress import IPv4Network

from kube_ha.cli.aws.session import Aws, explained
from kube_ha.components.aws import addresses
from kube_ha.settings.stack import Settings


def reserved(settings: Settings, said: Mapping[str, str]) -> Mapping[str, str]:
    """Master → its address, where masters carry etcd's members; `said` is what the stack's file says of the account.

    Raises:
        RefusedError: AWS, which knows the ranges of a network that is there already, cannot be asked.
    """
    existing, topology = settings.network.existing, settings.topology
    if existing is None:
        return addresses.plan(settings.network.cidr, topology).members
    subnets = {existing.private_subnets[zone]: zone for zone in settings.chosen_zones}
    aws = Aws(settings.region, said)
    with explained(aws.profile):
        found = aws.client("ec2").describe_subnets(SubnetIds=list(subnets))["Subnets"]
    ranges = {subnets[one["SubnetId"]]: addresses.reserved(IPv4Network(one["CidrBlock"])) for one in found}
    return addresses.members({zone: ranges[zone] for zone in settings.chosen_zones}, topology)
