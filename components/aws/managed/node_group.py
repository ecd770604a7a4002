"""Default EKS managed node group. It spans all zones, and EKS replaces its unhealthy nodes."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

import pulumi
from pulumi_aws import ec2, eks

from kube_ha.components.aws import launching, policies
from kube_ha.components.aws.roles import create_role

ROOT_GIB: Final = 50
"""Root volume size, enough for the images of a few dozen pods. The EKS default is 20 GiB."""

POLICIES: Final = (
    "AmazonEC2ContainerRegistryPullOnly",
    "AmazonEKSWorkerNodePolicy",
    "AmazonEKS_CNI_Policy",
    "AmazonSSMManagedInstanceCore",
)

IMAGES: Final = {"amd64": "AL2023_x86_64_STANDARD", "arm64": "AL2023_ARM_64_STANDARD"}

MINUTES_PER_NODE: Final = 20
"""Time to allow for replacing one node. EKS waits up to 15 minutes for its pods to be evicted."""


@dataclass(frozen=True, kw_only=True)
class NodeGroupArgs:
    cluster: str
    """Value of the `kube-ha:cluster` tag."""
    cluster_name: pulumi.Input[str]
    version: str | None
    """Kubernetes version of the nodes. None leaves their version unchanged."""
    partition: str
    subnets: Mapping[str, pulumi.Input[str]]
    """Map from zone to subnet ID."""
    per_zone: int
    machine_type: str
    architecture: str
    keep_deployed_type: bool
    """Whether to keep the nodes' current instance type when kube-ha's default type changes.

    True if the user's settings name no instance type.
    """
    key_arn: pulumi.Input[str]
    depends_on: Sequence[pulumi.Resource]
    """Resources that must exist before the first node starts.

    They are passed as an argument because a Pulumi component's children do not inherit its `depends_on`.
    """
    accelerator: str = ""
    disk_gb: int | None = None
    tags: Mapping[str, str] = field(default_factory=dict)
    """The user's tags. The AWS provider does not apply its default tags to instances that EKS launches."""
    own_role: str | None = None


class NodeGroup(pulumi.ComponentResource):
    """Managed node group with a fixed number of nodes per zone, and the nodes' IAM role."""

    count: int
    resource: eks.NodeGroup
    role_arn: pulumi.Output[str]
    policy_attachments: Sequence[pulumi.Resource]
    """Policy attachments of the nodes' IAM role. They must exist before a node starts."""

    def __init__(self, name: str, args: NodeGroupArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:NodeGroup", name, None, opts)
        self.name, self.args = name, args
        self.count = args.per_zone * len(args.subnets)
        child = pulumi.ResourceOptions(parent=self)
        iam_role, attachments = create_role(
            name, policies.trust_policy("ec2.amazonaws.com"), POLICIES, args.partition, child, own=args.own_role
        )
        self.role_arn, self.role_name, self.policy_attachments = iam_role.arn, iam_role.name, attachments
        tags = {"Name": name, policies.CLUSTER_TAG: args.cluster}
        template = create_launch_template(name, tags, args.key_arn, child, {**args.tags, **tags}, disk_gb=args.disk_gb)
        self.resource = eks.NodeGroup(
            name,
            cluster_name=args.cluster_name,
            version=args.version,
            node_role_arn=iam_role.arn,
            subnet_ids=list(args.subnets.values()),
            instance_types=[args.machine_type],
            ami_type=image_type(args.architecture, args.accelerator),
            capacity_type="ON_DEMAND",
            scaling_config=eks.NodeGroupScalingConfigArgs(
                min_size=self.count, desired_size=self.count, max_size=self.count
            ),
            update_config=eks.NodeGroupUpdateConfigArgs(max_unavailable=1),
            node_repair_config=eks.NodeGroupNodeRepairConfigArgs(enabled=True),
            launch_template=eks.NodeGroupLaunchTemplateArgs(id=template.id, version=template.latest_version.apply(str)),
            opts=pulumi.ResourceOptions(
                parent=self,
                # A node that boots before its role has permissions fails to join.
                depends_on=[*attachments, *args.depends_on],
                ignore_changes=["instanceTypes", "amiType"] if args.keep_deployed_type else None,
                custom_timeouts=update_timeout(self.count),
            ),
        )
        require_created(self.resource)
        self.register_outputs({"nodeGroupName": self.resource.node_group_name})


def require_created(group: eks.NodeGroup) -> None:
    """Fail the update if EKS could not create a node group. EKS keeps such a group, and the provider sees no change.

    The error also stops Pulumi from deleting the group that the failed group should have replaced.
    """

    def check(urn: str, status: str) -> None:
        if status == "CREATE_FAILED" and not pulumi.runtime.is_dry_run():
            raise pulumi.RunError(
                f"EKS failed to create the node group {urn.rpartition('::')[2]}. Fix the health issues that the EKS"
                " console shows for the group. Then delete the group there, and run `pulumi up --refresh`."
            )

    pulumi.Output.all(group.urn, group.status).apply(lambda values: check(*values))


def image_type(architecture: str, accelerator: str) -> str:
    return IMAGES[architecture].replace("STANDARD", accelerator or "STANDARD")


def update_timeout(nodes: int) -> pulumi.CustomTimeouts:
    """Return a time limit for replacing all nodes, one at a time. The provider's default is 60 minutes."""
    return pulumi.CustomTimeouts(update=f"{max(60, MINUTES_PER_NODE * nodes)}m")


def create_launch_template(
    name: str,
    tags: Mapping[str, str],
    key_arn: pulumi.Input[str],
    opts: pulumi.ResourceOptions,
    instance_tags: Mapping[str, str] | None = None,
    *,
    disk_gb: int | None = None,
) -> ec2.LaunchTemplate:
    """Create the launch template of a node group.

    Args:
        instance_tags: Tags of the instances and their volumes. Default: `tags`.
    """
    return ec2.LaunchTemplate(
        name,
        update_default_version=True,
        metadata_options=launching.metadata(tags=False),
        monitoring=launching.MONITORING,
        block_device_mappings=[launching.root_volume(disk_gb or ROOT_GIB, key_arn)],
        tag_specifications=launching.tag_specifications(lambda _kind: instance_tags or tags),
        tags=tags,
        opts=opts,
    )
