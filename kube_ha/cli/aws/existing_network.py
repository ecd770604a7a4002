"""Whether the fixed addresses of etcd's members are free in a network that is there already.

The stack reserves them, but a reservation takes back no address that is in use.
"""

from collections.abc import Iterator, Mapping
from ipaddress import IPv4Address, IPv4Network
from typing import Any, Final

from botocore.exceptions import ClientError

from kube_ha.cli.aws import quotas
from kube_ha.cli.aws.session import Aws
from kube_ha.cli.finding import Finding, note, problem
from kube_ha.components.aws import addresses
from kube_ha.components.aws.policies import CLUSTER_TAG
from kube_ha.control_plane.topology import Topology
from kube_ha.settings.stack import NAMESPACE, Settings

SETTING: Final = f"{NAMESPACE}:network.existing.privateSubnets"


def findings(aws: Aws, stack: str, settings: Settings) -> Iterator[Finding]:
    """Of a self-managed stack; none where it makes its own network."""
    named = settings.network.existing
    if named is None:
        return
    subnets = {zone: named.private_subnets[zone] for zone in settings.chosen_zones}
    try:
        yield from taken(aws.client("ec2"), stack, subnets, settings.topology)
    except ClientError as error:
        if error.response["Error"]["Code"].startswith("InvalidSubnet"):
            yield problem(f"{SETTING}: {error.response['Error']['Message']}; name subnets of {aws.region}")
        else:
            yield note(f"addresses of etcd's members: not checked ({quotas.refusal(error)})")


def taken(ec2: Any, stack: str, subnets: Mapping[str, str], topology: Topology) -> Iterator[Finding]:
    """The addresses that members cannot have; `subnets` are by zone."""
    described = ec2.describe_subnets(SubnetIds=list(subnets.values()))["Subnets"]
    ranges = {one["SubnetId"]: IPv4Network(one["CidrBlock"]) for one in described}
    try:
        reserved = {zone: addresses.reserved(ranges[subnet]) for zone, subnet in subnets.items()}
    except ValueError as error:
        yield problem(f"{SETTING}: {error}")
        return
    pages = ec2.get_paginator("describe_network_interfaces").paginate(
        Filters=[{"Name": "subnet-id", "Values": list(ranges)}], PaginationConfig={"PageSize": 1000}
    )
    own = {"Key": CLUSTER_TAG, "Value": stack}
    foreign = [one for page in pages for one in page["NetworkInterfaces"] if own not in one.get("TagSet", ())]
    fixed = addresses.members(reserved, topology)
    for member in topology.members:
        for one in foreign:
            if holds(one, fixed[member.name]):
                yield problem(
                    f"{fixed[member.name]}, the fixed address of {member.name}, is in use by"
                    f" {one['NetworkInterfaceId']}; free it, or name another subnet in {SETTING}.{member.zone}"
                )


def holds(interface: Mapping[str, Any], address: str) -> bool:
    """Whether it has the address, alone or in a delegated prefix, as nodes of EKS have them for their pods."""
    held = [one["PrivateIpAddress"] for one in interface["PrivateIpAddresses"]]
    held += [one["Ipv4Prefix"] for one in interface.get("Ipv4Prefixes", ())]
    return any(IPv4Address(address) in IPv4Network(one) for one in held)
