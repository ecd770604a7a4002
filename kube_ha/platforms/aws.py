"""Descriptions of the two AWS platforms, self-managed and EKS, for kube-ha's list of supported platforms."""

import re
from typing import TYPE_CHECKING, Final

from kube_ha.platforms.aws_regions import REGIONS
from kube_ha.platforms.platform_spec import UNKNOWN, AccountSource, CloudSpec, NetworkArgument, Platform, Tagging

if TYPE_CHECKING:
    from kube_ha.cli.clouds.cloud_commands import CloudCommands
    from kube_ha.components.base import ControlPlane
    from kube_ha.operations.cluster import Cluster


def self_managed() -> type[ControlPlane]:
    from kube_ha.components.aws.self_managed.control_plane import ControlPlane

    return ControlPlane


def managed() -> type[ControlPlane]:
    from kube_ha.components.aws.managed.control_plane import ControlPlane

    return ControlPlane


def cluster() -> type[Cluster]:
    from kube_ha.operations.clouds.aws.cluster import AwsCluster

    return AwsCluster


def commands() -> CloudCommands:
    from kube_ha.cli.clouds.aws.commands import AwsCommands

    return AwsCommands()


AWS: Final = CloudSpec(
    regions=REGIONS,
    provider="aws",
    region_variables=("AWS_REGION", "AWS_DEFAULT_REGION"),
    machine_type=(re.compile(r"[a-z][a-z0-9-]*\.[a-z0-9-]+"), "m7i.large"),
    network_id=(re.compile(r"vpc-\w+"), "vpc-0a1b2c3d"),
    # Source: Amazon EC2 User Guide, "Tag restrictions".
    tagging=Tagging(
        re.compile(r"(?!(?i:aws:))[\w .:/=+@-]{1,128}"),
        re.compile(r"[\w .:/=+@-]{0,256}"),
        "an AWS tag may contain letters, digits, spaces and . : / = + @ - _. The key has at most 128"
        " characters and must not start with aws:. The value has at most 256 characters",
    ),
    account=AccountSource("AWS account", "aws:kms/key:Key", "{}", "arn", r":(\d{12}):"),
    placeholders={
        "network.existing.vpc": f"vpc-{UNKNOWN}",
        "administrators.*": f"arn:aws:iam::000000000000:role/{UNKNOWN}-{{key}}",
        "access.*.principal": f"arn:aws:iam::000000000000:role/{UNKNOWN}-access-{{index}}",
        "encryptionKey": f"arn:aws:kms:{{region}}:000000000000:key/{UNKNOWN}",
    },
    commands=commands,
    cluster=cluster,
)

NETWORK: Final = {
    "vpc_id": NetworkArgument("vpc", "ID of an existing VPC. Default: the component creates a VPC."),
    "private_subnet_ids": NetworkArgument(
        "privateSubnets",
        "Zone → ID of a private subnet in `vpc_id`, with a route to the internet. Python also accepts a list of IDs.",
        by_zone=True,
    ),
}
PUBLIC_SUBNETS: Final = NetworkArgument(
    "publicSubnets", "Zone → ID of a public subnet in `vpc_id`, for a public load balancer.", by_zone=True
)

SELF_MANAGED: Final = Platform(
    cloud=AWS, component=self_managed, network_arguments={**NETWORK, "public_subnet_ids": PUBLIC_SUBNETS}
)
EKS: Final = Platform(cloud=AWS, component=managed, network_arguments=NETWORK)
