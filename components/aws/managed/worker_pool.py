"""Worker group on EKS: a managed node group whose size an autoscaler may control."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

import pulumi
from pulumi_aws import eks

from kube_ha.components.aws import policies
from kube_ha.components.aws.machine_types import MachineType
from kube_ha.components.aws.managed.node_group import (
    create_launch_template,
    image_type,
    require_created,
    update_timeout,
)
from kube_ha.control_plane.node_pools import NodePool
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL


@dataclass(frozen=True, kw_only=True)
class DeployedGroup:
    name: str
    group: str
    """Name of the worker group in the stack's settings."""
    min_size: int
    max_size: int
    desired_size: int


@dataclass(frozen=True, kw_only=True)
class WorkerPoolArgs:
    cluster: str
    """Value of the `kube-ha:cluster` tag."""
    cluster_name: pulumi.Input[str]
    version: str | None
    """Kubernetes version of the nodes. None leaves their version unchanged."""
    pool: NodePool
    types: Sequence[MachineType]
    deployed: Sequence[DeployedGroup]
    subnets: Mapping[str, pulumi.Input[str]]
    """Map from zone to subnet ID."""
    role_arn: pulumi.Input[str]
    key_arn: pulumi.Input[str]
    tags: Mapping[str, str]
    """Tags from the user's settings, to set on the instances.

    The AWS provider does not apply its default tags to instances that EKS launches.
    """
    depends_on: Sequence[pulumi.Resource]
    deployed_image: str | None = None
    """Image type of the running group with the pool's name. Another type would need a second group with that name."""


class WorkerPool(pulumi.ComponentResource):
    """Managed node group with auto repair. An update replaces one node at a time and creates the new node first."""

    def __init__(self, name: str, args: WorkerPoolArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:WorkerPool", name, None, opts)
        pool, (first, *_) = args.pool, args.types
        tags = {"Name": name, policies.CLUSTER_TAG: args.cluster}
        template = create_launch_template(
            name, tags, args.key_arn, pulumi.ResourceOptions(parent=self), {**args.tags, **tags}, disk_gb=pool.disk_gb
        )
        group = eks.NodeGroup(
            name,
            node_group_name=pool.name,
            cluster_name=args.cluster_name,
            version=args.version,
            node_role_arn=args.role_arn,
            subnet_ids=[args.subnets[zone] for zone in pool.zones],
            instance_types=[machine_type.name for machine_type in args.types],
            ami_type=args.deployed_image or image_type(first.architecture, first.accelerator),
            capacity_type="SPOT" if pool.spot else "ON_DEMAND",
            scaling_config=eks.NodeGroupScalingConfigArgs(
                min_size=pool.min_size,
                desired_size=desired_size(pool, args.deployed),
                max_size=max(pool.max_size, 1),  # EKS requires a maximum of at least 1.
            ),
            update_config=eks.NodeGroupUpdateConfigArgs(max_unavailable=1),
            node_repair_config=eks.NodeGroupNodeRepairConfigArgs(enabled=True),
            labels=dict(pool.labels),
            taints=[
                eks.NodeGroupTaintArgs(key=taint.key, value=taint.value, effect=taint.upper_case_effect)
                for taint in pool.taints
            ],
            launch_template=eks.NodeGroupLaunchTemplateArgs(id=template.id, version=template.latest_version.apply(str)),
            opts=pulumi.ResourceOptions(
                parent=self,
                depends_on=list(args.depends_on),
                # By default, Pulumi deletes a resource with an explicit name before it creates the replacement.
                delete_before_replace=False,
                custom_timeouts=update_timeout(pool.max_size),
                ignore_changes=[
                    # Keep the deployed instance type when the default changes.
                    *([] if pool.types else ["instanceTypes"]),
                    *(["scalingConfig"] if autoscaler_owns_size(pool, args.deployed) else []),
                ],
            ),
        )
        require_created(group)
        self.register_outputs({})


def desired_size(pool: NodePool, deployed: Sequence[DeployedGroup]) -> int:
    if not pool.autoscaled:
        return pool.min_size
    current_size = max((group.desired_size for group in deployed if group.group == pool.group), default=0)
    return min(max(current_size, pool.min_size), pool.max_size)


def autoscaler_owns_size(pool: NodePool, deployed: Sequence[DeployedGroup]) -> bool:
    """Return whether this Pulumi update should leave the node group's size to the cluster autoscaler.

    This is true for an existing autoscaled group with unchanged size limits. When a limit changes, the AWS provider
    also sends a desired size to EKS. kube-ha must then choose that size.
    """
    unchanged = (
        (group.name, group.min_size, group.max_size) == (pool.name, pool.min_size, pool.max_size) for group in deployed
    )
    return pool.autoscaled and any(unchanged)


def deployed_groups(cluster: str, opts: pulumi.InvokeOptions) -> Iterator[DeployedGroup]:
    """Yield the cluster's deployed worker groups. Yield nothing if the cluster does not exist yet."""
    if cluster not in eks.get_clusters(opts=opts).names:
        return
    for name in eks.get_node_groups(cluster_name=cluster, opts=opts).names:
        node_group = eks.get_node_group(cluster_name=cluster, node_group_name=name, opts=opts)
        if group := (node_group.labels or {}).get(GROUP_LABEL):
            (scaling,) = node_group.scaling_configs
            yield DeployedGroup(
                name=name,
                group=group,
                min_size=scaling.min_size,
                max_size=scaling.max_size,
                desired_size=scaling.desired_size,
            )
