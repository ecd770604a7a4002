"""In a run without machines, complete the launch hooks that agents and workers would complete."""

from contextlib import suppress
from itertools import product

from botocore.exceptions import ClientError

from kube_ha.node.base.cloud import Stage
from kube_ha.node.clouds.aws_groups import WORKER_HOOKS, to_group
from kube_ha.node.platforms.aws import START_HOOK
from tests.emulation.providers.aws.connection import Aws


def put_in_service(aws: Aws) -> None:
    for group in map(to_group, aws("autoscaling", "describe_auto_scaling_groups")["AutoScalingGroups"]):
        starting = [entry.id for entry in group.instances if entry.stage is Stage.STARTING]
        for instance, hook in product(starting, WORKER_HOOKS if group.is_workers else [START_HOOK]):
            action = {"AutoScalingGroupName": group.name, "LifecycleHookName": hook, "InstanceId": instance}
            # A group's first workers can precede one of the hooks.
            with suppress(ClientError):
                aws("autoscaling", "complete_lifecycle_action", **action, LifecycleActionResult="CONTINUE")
