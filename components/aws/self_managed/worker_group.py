"""A group of workers on AWS: one Auto Scaling group over its zones, which replaces and rolls its machines by itself.

AWS alone replaces workers, not an agent as with masters: what runs on them can run elsewhere, and leaves before its
machine ends (`kube_ha/node/kubernetes/worker_drain.py`).
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_aws import autoscaling, ec2

from kube_ha.components.aws import launching
from kube_ha.components.aws.policies import CLUSTER_TAG, OWNED, ROLE_TAG, WORKER, kubernetes_tag
from kube_ha.components.aws.self_managed.machines import METRICS
from kube_ha.components.aws.sizes import WORKER_GIB
from kube_ha.control_plane.node_pools import Taint
from kube_ha.node.kubernetes import autoscaler
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.node.kubernetes.worker_drain import LEAVE_SECONDS, NOTICE_SECONDS, READY_HOOK
from kube_ha.settings.workers import WorkerGroup as WorkerSettings

LEAST_PERCENT: Final = 100
MOST_PERCENT: Final = 110
"""Of a group that has its machines replaced: the new one comes first, one at a time or a tenth of them. AWS calls it
"launch before terminating"."""

JOIN_SECONDS: Final = 600
"""From a machine's power to its Node's being Ready, at most. The way back cancels a roll, which waits for this; the
provider gives it 15 minutes."""

WARMUP_SECONDS: Final = 180
"""From a Node's being Ready to the end of the machine that it replaces: DaemonSets start, load balancers find it."""

HOOK_SECONDS: Final = int(NOTICE_SECONDS + LEAVE_SECONDS)
"""How long a machine that ends may take to drain; a dead one only delays its own end, not its successor."""

REMOVAL: Final = "30m"
"""A group that is removed drains first: longer than the provider waits by itself."""


@dataclass(frozen=True, kw_only=True)
class WorkerGroupArgs(launching.Launched):
    """The inputs of a group; with a subnet in each of its zones."""

    group_name: pulumi.Output[str]
    """Of the Auto Scaling group, and of its hook: the machines are told it before there is one."""
    settings: WorkerSettings
    types: Sequence[str]
    """Of machines, the preferred one first."""
    balanced: bool
    """Whether load balancers of Services lead to them."""


class WorkerGroup(pulumi.ComponentResource):
    """As many workers as its settings say, or as an autoscaler wants between their limits."""

    group_name: pulumi.Output[str]
    count: int
    """At least."""

    def __init__(self, name: str, args: WorkerGroupArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:WorkerGroup", name, None, opts)
        self.name, self.args = name, args
        self.count, most = args.settings.sizes(len(args.subnets))
        scaled = args.settings.min is not None
        group = autoscaling.Group(
            name,
            name=args.group_name,
            min_size=self.count,
            max_size=most,
            # Between two limits it is the autoscaler's: a number here would undo its work at every `up`.
            desired_capacity=None if scaled else most,
            # After a new minimum the provider would wait for exactly the size in its state, and fail.
            wait_for_capacity_timeout="0" if scaled else None,
            vpc_zone_identifiers=args.subnets,
            mixed_instances_policy=self.machines(self.template()),
            # Replaces a spot machine that is likely to be taken before it is.
            capacity_rebalance=args.settings.spot,
            # An autoscaler reckons with the Nodes that there are; AWS would end some to balance the zones.
            suspended_processes=["AZRebalance"] if scaled else None,
            health_check_type="EC2",
            health_check_grace_period=60,
            default_instance_warmup=WARMUP_SECONDS,
            instance_maintenance_policy=autoscaling.GroupInstanceMaintenancePolicyArgs(
                min_healthy_percentage=LEAST_PERCENT, max_healthy_percentage=MOST_PERCENT
            ),
            instance_refresh=autoscaling.GroupInstanceRefreshArgs(
                strategy="Rolling",
                preferences=autoscaling.GroupInstanceRefreshPreferencesArgs(
                    min_healthy_percentage=LEAST_PERCENT,
                    max_healthy_percentage=MOST_PERCENT,
                    # An updated machine stays when a second change comes during the first.
                    skip_matching=True,
                ),
            ),
            # The group tries a failed launch again; the provider would give up at once.
            ignore_failed_scaling_activities=True,
            enabled_metrics=METRICS,
            metrics_granularity="1Minute",
            tags=[
                autoscaling.GroupTagArgs(key=key, value=value, propagate_at_launch=False)
                for key, value in {**self.tags, ROLE_TAG: WORKER, **(self.autoscaled() if scaled else {})}.items()
            ],
            opts=pulumi.ResourceOptions(
                parent=self, depends_on=args.needs, custom_timeouts=pulumi.CustomTimeouts(delete=REMOVAL)
            ),
        )
        autoscaling.LifecycleHook(
            f"{name}-drain",
            name=args.group_name,
            autoscaling_group_name=group.name,
            lifecycle_transition="autoscaling:EC2_INSTANCE_TERMINATING",
            heartbeat_timeout=HOOK_SECONDS,
            default_result="CONTINUE",
            # It goes with its group. Deleted before it, it would hold no machine of a group that is deleted.
            opts=pulumi.ResourceOptions(parent=group, retain_on_delete=True),
        )
        # To EC2 a machine that never joins is healthy: a roll would replace every worker by such a one. The hook comes
        # after the first machines of a fixed count, which wait for a control plane, or for the user's network plugin.
        autoscaling.LifecycleHook(
            f"{name}-ready",
            name=READY_HOOK,
            autoscaling_group_name=group.name,
            lifecycle_transition="autoscaling:EC2_INSTANCE_LAUNCHING",
            heartbeat_timeout=JOIN_SECONDS,
            default_result="ABANDON",
            opts=pulumi.ResourceOptions(parent=group),
        )
        self.group_name = group.name
        self.register_outputs({"groupName": self.group_name})

    @property
    def tags(self) -> Mapping[str, str]:
        """Of all that belongs to the group. By the cluster's, masters find the interface that a route to pods leads
        to."""
        return {**self.args.tags, CLUSTER_TAG: self.args.cluster, "Name": self.name}

    def launched_tags(self, kind: str) -> Mapping[str, str]:
        """Of what comes and goes with a machine."""
        marked = kind == "instance" and self.args.balanced
        return {**self.tags, **({kubernetes_tag(self.args.cluster): OWNED} if marked else {})}

    def autoscaled(self) -> Mapping[str, str]:
        """The tags that cluster-autoscaler looks for (its README for AWS, "Auto-Discovery Setup")."""
        labels = {GROUP_LABEL: self.args.settings.name, **self.args.settings.labels}
        taints = map(Taint.read, self.args.settings.taints)
        return {
            f"{autoscaler.TAG}/enabled": "true",
            f"{autoscaler.TAG}/{self.args.cluster}": "owned",
            **{f"{autoscaler.TAG}/node-template/label/{key}": value for key, value in labels.items()},
            **{f"{autoscaler.TAG}/node-template/taint/{one.key}": f"{one.value}:{one.effect}" for one in taints},
        }

    def machines(self, template: ec2.LaunchTemplate) -> autoscaling.GroupMixedInstancesPolicyArgs:
        """Of the first type that AWS has at that moment; spot machines where they are cheap and likely to stay."""
        return autoscaling.GroupMixedInstancesPolicyArgs(
            instances_distribution=autoscaling.GroupMixedInstancesPolicyInstancesDistributionArgs(
                on_demand_allocation_strategy="prioritized",
                on_demand_percentage_above_base_capacity=0 if self.args.settings.spot else 100,
                spot_allocation_strategy="price-capacity-optimized",
            ),
            launch_template=autoscaling.GroupMixedInstancesPolicyLaunchTemplateArgs(
                launch_template_specification=(
                    autoscaling.GroupMixedInstancesPolicyLaunchTemplateLaunchTemplateSpecificationArgs(
                        launch_template_id=template.id, version=template.latest_version.apply(str)
                    )
                ),
                overrides=[
                    autoscaling.GroupMixedInstancesPolicyLaunchTemplateOverrideArgs(instance_type=name)
                    for name in self.args.types
                ],
            ),
        )

    def template(self) -> ec2.LaunchTemplate:
        return launching.template(
            self.name,
            self.args,
            root_gib=WORKER_GIB,
            tags=self.tags,
            launched_tags=self.launched_tags,
            opts=pulumi.ResourceOptions(parent=self, ignore_changes=None if self.args.image_is_chosen else ["imageId"]),
        )
