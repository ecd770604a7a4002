"""A group of workers on EKS: a managed group of nodes, whose size may be an autoscaler's to say."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

import pulumi
from pulumi_aws import eks

from kube_ha.components.aws import policies
from kube_ha.components.aws.machine_types import MachineType
from kube_ha.components.aws.managed.node_group import IMAGES, launch_template
from kube_ha.control_plane.node_pools import NodePool
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL


@dataclass(frozen=True, kw_only=True)
class Standing:
    """A group that is there already."""

    name: str
    group: str
    """Of workers."""
    fewest: int
    most: int
    now: int


@dataclass(frozen=True, kw_only=True)
class WorkerPoolArgs:
    """The inputs of a pool."""

    cluster: str
    """Value of the tag that marks what is this cluster's."""
    cluster_name: pulumi.Input[str]
    version: str | None
    """Of Kubernetes; None leaves it as it is."""
    pool: NodePool
    types: Sequence[MachineType]
    standing: Sequence[Standing]
    subnets: Mapping[str, pulumi.Input[str]]
    """Zone → id."""
    role_arn: pulumi.Input[str]
    key_arn: pulumi.Input[str]
    tags: Mapping[str, str]
    """The user's: a provider's default tags do not reach what a group launches."""
    needs: Sequence[pulumi.Resource]
    """Prerequisites of the first node."""


class WorkerPool(pulumi.ComponentResource):
    """Machines of one group, which EKS repairs, and changes one at a time, a new one before an old one."""

    def __init__(self, name: str, args: WorkerPoolArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:WorkerPool", name, None, opts)
        pool, (first, *_) = args.pool, args.types
        tags = {"Name": name, policies.CLUSTER_TAG: args.cluster}
        template = launch_template(
            name, tags, args.key_arn, pulumi.ResourceOptions(parent=self), launched={**args.tags, **tags}
        )
        eks.NodeGroup(
            name,
            node_group_name=pool.name,
            cluster_name=args.cluster_name,
            version=args.version,
            node_role_arn=args.role_arn,
            subnet_ids=[args.subnets[zone] for zone in pool.zones],
            instance_types=[one.name for one in args.types],
            ami_type=IMAGES[first.architecture],
            capacity_type="SPOT" if pool.spot else "ON_DEMAND",
            scaling_config=eks.NodeGroupScalingConfigArgs(
                min_size=pool.fewest,
                desired_size=size(pool, args.standing),
                max_size=max(pool.most, 1),  # EKS takes no less
            ),
            update_config=eks.NodeGroupUpdateConfigArgs(max_unavailable=1),
            node_repair_config=eks.NodeGroupNodeRepairConfigArgs(enabled=True),
            labels=dict(pool.labels),
            taints=[
                eks.NodeGroupTaintArgs(key=taint.key, value=taint.value, effect=taint.shouted) for taint in pool.taints
            ],
            launch_template=eks.NodeGroupLaunchTemplateArgs(id=template.id, version=template.latest_version.apply(str)),
            opts=pulumi.ResourceOptions(
                parent=self,
                depends_on=list(args.needs),
                # With a name of our own the provider would else delete the old group first.
                delete_before_replace=False,
                ignore_changes=[
                    # Though another one would be chosen today.
                    *([] if pool.types else ["instanceTypes"]),
                    *(["scalingConfig"] if is_scaled(pool, args.standing) else []),
                ],
            ),
        )
        self.register_outputs({})


def size(pool: NodePool, standing: Sequence[Standing]) -> int:
    """How many nodes to ask for: as many as an autoscaler last did, within what the stack says now."""
    if not pool.scaled:
        return pool.fewest
    now = max((one.now for one in standing if one.group == pool.group), default=0)
    return min(max(now, pool.fewest), pool.most)


def is_scaled(pool: NodePool, standing: Sequence[Standing]) -> bool:
    """Whether the number of nodes is an autoscaler's alone. The provider sends it along with a new range: only then the
    program has to say it too.
    """
    same = ((one.name, one.fewest, one.most) == (pool.name, pool.fewest, pool.most) for one in standing)
    return pool.scaled and any(same)


def groups(cluster: str, opts: pulumi.InvokeOptions) -> Iterator[Standing]:
    """The groups of workers that a cluster has; none where there is no cluster yet."""
    if cluster not in eks.get_clusters(opts=opts).names:
        return
    for name in eks.get_node_groups(cluster_name=cluster, opts=opts).names:
        found = eks.get_node_group(cluster_name=cluster, node_group_name=name, opts=opts)
        if group := (found.labels or {}).get(GROUP_LABEL):
            (scaling,) = found.scaling_configs
            yield Standing(
                name=name, group=group, fewest=scaling.min_size, most=scaling.max_size, now=scaling.desired_size
            )
