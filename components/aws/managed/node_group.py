"""Nodes for ordinary workloads on EKS: one group over all zones, whose broken nodes EKS replaces."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_aws import ec2, eks

from kube_ha.components.aws import launching, policies
from kube_ha.components.aws.roles import role

ROOT_GIB: Final = 50
"""Images of a few dozen pods; EKS' own default is 20."""

POLICIES: Final = (
    "AmazonEC2ContainerRegistryPullOnly",
    "AmazonEKSWorkerNodePolicy",
    "AmazonEKS_CNI_Policy",
    "AmazonSSMManagedInstanceCore",
)

IMAGES: Final = {"amd64": "AL2023_x86_64_STANDARD", "arm64": "AL2023_ARM_64_STANDARD"}
"""Architecture → the images of EKS for it."""


@dataclass(frozen=True, kw_only=True)
class NodeGroupArgs:
    """The inputs of a group of nodes."""

    cluster: str
    """Value of the tag that marks what is this cluster's."""
    cluster_name: pulumi.Input[str]
    version: str | None
    """Of Kubernetes; None leaves it as it is."""
    partition: str
    subnets: Mapping[str, pulumi.Input[str]]
    """Zone → id."""
    per_zone: int
    machine_type: str
    architecture: str
    type_stays: bool
    """Though another one would be chosen today: the stack names none."""
    key_arn: pulumi.Input[str]
    needs: Sequence[pulumi.Resource]
    """Prerequisites of the first node; children do not inherit a component's dependencies."""


class NodeGroup(pulumi.ComponentResource):
    """As many nodes in each zone as asked for, when all are well."""

    count: int
    made: eks.NodeGroup
    role_arn: pulumi.Output[str]
    attached: Sequence[pulumi.Resource]
    """The policy attachments needed before a node can act in the role."""

    def __init__(self, name: str, args: NodeGroupArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:NodeGroup", name, None, opts)
        self.name, self.args = name, args
        self.count = args.per_zone * len(args.subnets)
        child = pulumi.ResourceOptions(parent=self)
        taken, attached = role(name, policies.assumed_by("ec2.amazonaws.com"), POLICIES, args.partition, child)
        self.role_arn, self.role_name, self.attached = taken.arn, taken.name, attached
        tags = {"Name": name, policies.CLUSTER_TAG: args.cluster}
        template = launch_template(name, tags, args.key_arn, pulumi.ResourceOptions(parent=self))
        self.made = eks.NodeGroup(
            name,
            cluster_name=args.cluster_name,
            version=args.version,
            node_role_arn=taken.arn,
            subnet_ids=list(args.subnets.values()),
            instance_types=[args.machine_type],
            ami_type=IMAGES[args.architecture],
            capacity_type="ON_DEMAND",
            scaling_config=eks.NodeGroupScalingConfigArgs(
                min_size=self.count, desired_size=self.count, max_size=self.count
            ),
            update_config=eks.NodeGroupUpdateConfigArgs(max_unavailable=1),
            node_repair_config=eks.NodeGroupNodeRepairConfigArgs(enabled=True),
            launch_template=eks.NodeGroupLaunchTemplateArgs(id=template.id, version=template.latest_version.apply(str)),
            opts=pulumi.ResourceOptions(
                parent=self,
                # A node that boots before its role may do anything does not join.
                depends_on=[*attached, *args.needs],
                ignore_changes=["instanceTypes"] if args.type_stays else None,
            ),
        )
        self.register_outputs({"nodeGroupName": self.made.node_group_name})


def launch_template(
    name: str,
    tags: Mapping[str, str],
    key_arn: pulumi.Input[str],
    opts: pulumi.ResourceOptions,
    launched: Mapping[str, str] | None = None,
) -> ec2.LaunchTemplate:
    """The launch template of all nodes.

    Args:
        launched: tags of machines and their disks, where they have more than `tags`.
    """
    return ec2.LaunchTemplate(
        name,
        update_default_version=True,
        metadata_options=launching.metadata(tags=False),
        monitoring=launching.MONITORING,
        block_device_mappings=[launching.root_volume(ROOT_GIB, key_arn)],
        tag_specifications=launching.tagged(lambda _kind: launched or tags),
        tags=tags,
        opts=opts,
    )
