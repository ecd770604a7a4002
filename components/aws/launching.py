"""The common part of all launch templates on AWS."""

from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_aws import ec2

from kube_ha.components.aws.sizes import ROOT_DEVICE

MONITORING: Final = ec2.LaunchTemplateMonitoringArgs(enabled=True)


@dataclass(frozen=True, kw_only=True)
class Launched:
    """The inputs of an Auto Scaling group of the cluster's machines, for any role."""

    cluster: str
    subnets: Sequence[pulumi.Input[str]]
    image: pulumi.Input[str]
    image_is_chosen: bool
    """Whether the stack names the image. If not, the one that the group began with stays."""
    user_data: pulumi.Output[str]
    instance_profile_arn: pulumi.Input[str]
    security_group: pulumi.Input[str]
    key_arn: pulumi.Input[str]
    tags: Mapping[str, str]
    """Of the user's: a provider's default tags do not reach what a group launches."""
    needs: Sequence[pulumi.Resource]
    """Prerequisites of the first machine; children do not inherit a component's dependencies."""


def template(
    name: str,
    args: Launched,
    *,
    root_gib: int,
    tags: Mapping[str, pulumi.Input[str]],
    launched_tags: Callable[[str], Mapping[str, pulumi.Input[str]]],
    shows_tags: bool = False,
    machine_type: str | None = None,
    opts: pulumi.ResourceOptions,
) -> ec2.LaunchTemplate:
    """The launch template of a machine that makes itself a node by its user data.

    Args:
        launched_tags: of a kind of thing that comes and goes with a machine.
        shows_tags: to the machine itself.
        machine_type: None where its group chooses among several.
    """
    return ec2.LaunchTemplate(
        name,
        image_id=args.image,
        instance_type=machine_type,
        iam_instance_profile=ec2.LaunchTemplateIamInstanceProfileArgs(arn=args.instance_profile_arn),
        vpc_security_group_ids=[args.security_group],
        user_data=args.user_data.apply(lambda text: b64encode(text.encode()).decode()),
        update_default_version=True,
        instance_initiated_shutdown_behavior="terminate",
        metadata_options=metadata(tags=shows_tags),
        monitoring=MONITORING,
        block_device_mappings=[root_volume(root_gib, args.key_arn)],
        tag_specifications=tagged(launched_tags),
        tags=tags,
        opts=opts,
    )


def tagged(
    launched_tags: Callable[[str], Mapping[str, pulumi.Input[str]]],
) -> list[ec2.LaunchTemplateTagSpecificationArgs]:
    """Tags of all that comes and goes with a machine."""
    return [
        ec2.LaunchTemplateTagSpecificationArgs(resource_type=kind, tags=launched_tags(kind))
        for kind in ("instance", "network-interface", "volume")
    ]


def metadata(*, tags: bool) -> ec2.LaunchTemplateMetadataOptionsArgs:
    """The metadata service for the machine alone; `tags`: with its own."""
    return ec2.LaunchTemplateMetadataOptionsArgs(
        http_endpoint="enabled",
        http_tokens="required",
        # Pods are one hop further away: none of them can speak with the machine's role.
        http_put_response_hop_limit=1,
        instance_metadata_tags="enabled" if tags else None,
    )


def root_volume(gib: int, key_arn: pulumi.Input[str]) -> ec2.LaunchTemplateBlockDeviceMappingArgs:
    """An encrypted disk that goes with its machine."""
    return ec2.LaunchTemplateBlockDeviceMappingArgs(
        # The root of Debian's images. Of an image with another it would be a second disk.
        device_name=ROOT_DEVICE,
        ebs=ec2.LaunchTemplateBlockDeviceMappingEbsArgs(
            volume_type="gp3",
            volume_size=gib,
            encrypted="true",
            kms_key_id=key_arn,
            delete_on_termination="true",
        ),
    )
