"""The machines of a control plane on AWS: groups that replace what dies, and the volumes that outlive it."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import pulumi
from pulumi_aws import autoscaling, ebs, ec2

from kube_ha.components.aws import launching
from kube_ha.components.aws.policies import CLUSTER_TAG, MACHINE_TAG, ROLE_TAG, UID_TAG
from kube_ha.components.aws.sizes import ROOT_GIB, VOLUME_GIB, VOLUME_IOPS
from kube_ha.node.boot.machine import Role
from kube_ha.node.health import grace_period_seconds

HOOK_SECONDS: Final = grace_period_seconds("aws") + 45
"""How long a machine that ends may take to leave: an API server's whole grace period, then etcd's hand-over. No longer:
it is also how long a dead machine keeps its member's volume."""

SHOWN: Final = re.compile(r"[0-9a-zA-Z\-_+=,.@:]{1,255}")
"""Keys of tags that the instance metadata can show, as EC2's own refusal has it."""

METRICS: Final = (autoscaling.Metric.GROUP_DESIRED_CAPACITY, autoscaling.Metric.GROUP_IN_SERVICE_INSTANCES)


@dataclass(frozen=True, kw_only=True)
class Durable:
    """The resources that outlive the machine of a group of one."""

    machine: str
    zone: str


@dataclass(frozen=True, kw_only=True)
class MachineGroupArgs(launching.Launched):
    """The inputs of a group."""

    uid: pulumi.Input[str]
    role: Role
    count: int
    machine_type: str
    machine_type_is_chosen: bool
    """Whether the stack names the type. If not, the one that the group began with stays, as its image does."""
    target_groups: Sequence[pulumi.Input[str]] = ()
    durable: Durable | None = None


class MachineGroup(pulumi.ComponentResource):
    """Machines of one role that come back by themselves; the resource is the group, not one incarnation."""

    group_name: pulumi.Output[str]
    count: int
    volume_id: pulumi.Output[str] | None
    """Of the volume that outlives the machine, where there is one."""

    def __init__(self, name: str, args: MachineGroupArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:MachineGroup", name, None, opts)
        self.name, self.args = name, args
        self.child = pulumi.ResourceOptions(parent=self)
        self.volume_id = self.volume(args.durable).id if args.durable else None
        template = self.template()
        group = autoscaling.Group(
            name,
            min_size=args.count,
            max_size=args.count,
            desired_capacity=args.count,
            vpc_zone_identifiers=args.subnets,
            launch_template=autoscaling.GroupLaunchTemplateArgs(
                id=template.id, version=template.latest_version.apply(str)
            ),
            target_group_arns=args.target_groups,
            # The machine's own check only. Judged by the API's, a lost quorum would have every master killed.
            health_check_type="EC2",
            # A machine whose check fails from its first minute on would stay for the provider's default of 300 s.
            health_check_grace_period=60,
            # Two machines of a member would fight for its volume: the old one goes first. Else the new one does; AWS
            # takes no more than 100 between the two numbers.
            instance_maintenance_policy=autoscaling.GroupInstanceMaintenancePolicyArgs(
                min_healthy_percentage=0 if args.durable else 90, max_healthy_percentage=100 if args.durable else 190
            ),
            # `up` ends when a master answers, not when its machine exists.
            wait_for_elb_capacity=args.count if args.target_groups else None,
            wait_for_capacity_timeout="15m",
            # An account's first launch can fail on Auto Scaling's own role, which is seconds old, and any for want of
            # capacity. The group tries again; the provider would give up at once.
            ignore_failed_scaling_activities=True,
            enabled_metrics=METRICS,
            metrics_granularity="1Minute",
            tags=[
                autoscaling.GroupTagArgs(key=key, value=value, propagate_at_launch=shown_to_machines(key))
                for key, value in {**args.tags, **self.tags}.items()
            ],
            opts=pulumi.ResourceOptions(parent=self, depends_on=args.needs),
        )
        autoscaling.LifecycleHook(
            f"{name}-leave",
            autoscaling_group_name=group.name,
            lifecycle_transition="autoscaling:EC2_INSTANCE_TERMINATING",
            heartbeat_timeout=HOOK_SECONDS,
            default_result="CONTINUE",
            # It goes with its group. Deleted before it, it would hold no machine of a group that is deleted, and etcd
            # would lose those members at once.
            opts=pulumi.ResourceOptions(parent=group, retain_on_delete=True),
        )
        self.group_name, self.count = group.name, args.count
        self.register_outputs({"groupName": self.group_name})

    @property
    def tags(self) -> Mapping[str, pulumi.Input[str]]:
        """By these a machine finds itself and its volume, and IAM tells this cluster's things from others'."""
        args = self.args
        machine = {MACHINE_TAG: args.durable.machine} if args.durable else {}
        return {CLUSTER_TAG: args.cluster, UID_TAG: args.uid, ROLE_TAG: str(args.role), "Name": self.name, **machine}

    def volume(self, durable: Durable) -> ebs.Volume:
        return ebs.Volume(
            durable.machine,
            availability_zone=durable.zone,
            type="gp3",
            size=VOLUME_GIB,
            iops=VOLUME_IOPS,
            encrypted=True,
            kms_key_id=self.args.key_arn,
            tags=self.tags,
            opts=pulumi.ResourceOptions(parent=self, protect=True),
        )

    def template(self) -> ec2.LaunchTemplate:
        chosen = {"imageId": self.args.image_is_chosen, "instanceType": self.args.machine_type_is_chosen}
        pinned = [name for name, is_chosen in chosen.items() if not is_chosen]
        return launching.template(
            self.name,
            self.args,
            root_gib=ROOT_GIB[self.args.role],
            tags=self.tags,
            launched_tags=self.launched_tags,
            shows_tags=True,
            machine_type=self.args.machine_type,
            opts=pulumi.ResourceOptions(parent=self, ignore_changes=pinned),
        )

    def launched_tags(self, kind: str) -> Mapping[str, pulumi.Input[str]]:
        """Of what comes and goes with a machine: not `MACHINE_TAG`, by which the volume that stays is found."""
        tags = {**self.args.tags, **self.tags}
        return {
            key: value
            for key, value in tags.items()
            if key != MACHINE_TAG and (kind != "instance" or shown_to_machines(key))
        }


def shown_to_machines(key: str) -> bool:
    """Whether an instance can have a tag: agents read theirs from the instance metadata, and with tags in it EC2
    refuses an instance with any other key. Its volumes and interfaces take them."""
    return SHOWN.fullmatch(key) is not None
