"""Terminates instances through their Auto Scaling groups, and follows the lifecycle hook of this instance."""

import time
from abc import ABC, abstractmethod
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

from kube_ha.node.base.cloud import CloudError, NotFoundError
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.clouds.aws_errors import translate_errors
from kube_ha.node.clouds.ec2_metadata import Metadata

LEAVE_SECONDS: Final = 240
"""Seconds to wait for each phase of this instance's termination.

First, the Auto Scaling group starts the termination. Then the load balancer drains the instance. Draining takes two
minutes or more, even with a short deregistration delay.
"""

NO_HOOK_YET: Final = "No active Lifecycle Action"
"""Text of the error that Auto Scaling returns if an instance's lifecycle hook has not started yet.

The hook starts only after the load balancer has drained the instance.
"""

TERMINATED_STATE: Final = "Terminated"
DRAINED_STATES: Final = ("Terminating:Wait", "Terminating:Proceed")
"""Lifecycle states of an instance that the load balancers have deregistered."""
POLL_SECONDS: Final = 2.0
ROLE_TAG: Final = "kube-ha:role"
"""Tag of the groups of control plane nodes and etcd machines."""
WORKER: Final = "worker"


class Lifecycle(ABC):
    """The part of the AWS adapter that replaces machines."""

    _metadata: Metadata

    @property
    @abstractmethod
    def _autoscaling(self) -> Any:
        """The boto3 client for Auto Scaling."""

    def replace_worker(self, instance: str) -> None:
        # A Node reports its own instance ID, and this machine's role may also terminate control plane machines.
        group = self._group(instance)
        if any(tag["Key"] == ROLE_TAG and tag["Value"] != WORKER for tag in group.get("Tags", ())):
            raise CloudError(
                f"a worker's Node names the instance {instance}, which is in {group['AutoScalingGroupName']} and is no"
                " worker. Delete that Node, and find out who registered it"
            )
        with translate_errors(instance):
            self._replace(instance)

    def request_termination(self) -> None:
        with translate_errors("termination"):
            self._replace(self._metadata("instance-id"))

    def await_drained(self) -> None:
        wait_until(self._is_drained, LEAVE_SECONDS, POLL_SECONDS)

    def _is_drained(self) -> bool:
        with suppress(CloudError), translate_errors("lifecycle state"):
            entries = self._memberships(self._metadata("instance-id"))
            return all(entry["LifecycleState"] in DRAINED_STATES for entry in entries)
        return False

    def replace_me(self, reason: str) -> None:
        with translate_errors(reason):
            self._replace(self._metadata("instance-id"))
        if not wait_until(self.ending, LEAVE_SECONDS, 1):
            raise CloudError(f"the Auto Scaling group did not start terminating this instance within {LEAVE_SECONDS} s")
        self.let_go()

    def _replace(self, instance: str) -> None:
        self._autoscaling.terminate_instance_in_auto_scaling_group(
            InstanceId=instance, ShouldDecrementDesiredCapacity=False
        )

    def ending(self) -> bool:
        try:
            return self._metadata("autoscaling/target-lifecycle-state") == TERMINATED_STATE
        except NotFoundError:
            return False

    def stay(self) -> None:
        for hook in self._hooks():
            try:
                with translate_errors(hook["LifecycleHookName"]):
                    self._autoscaling.record_lifecycle_action_heartbeat(**hook)
            except CloudError as error:
                if NO_HOOK_YET not in str(error):
                    raise

    def let_go(self) -> None:
        deadline = time.monotonic() + LEAVE_SECONDS
        for hook in self._hooks():
            while not self._complete_lifecycle_action(hook, last=time.monotonic() > deadline):
                time.sleep(1)

    def _hooks(self) -> list[dict[str, str]]:
        """Return the termination hooks of this instance's Auto Scaling group, each as keyword arguments for boto3."""
        identity = self._metadata("instance-id")
        group = self._group(identity)["AutoScalingGroupName"]
        with translate_errors(group):
            hooks = self._autoscaling.describe_lifecycle_hooks(AutoScalingGroupName=group)["LifecycleHooks"]
        return [
            {"AutoScalingGroupName": group, "LifecycleHookName": hook["LifecycleHookName"], "InstanceId": identity}
            for hook in hooks
            if hook["LifecycleTransition"].endswith("TERMINATING")
        ]

    def _complete_lifecycle_action(self, hook: Mapping[str, str], *, last: bool) -> bool:
        """Complete an Auto Scaling lifecycle action. Return False if the action is not active yet.

        With `last=True`, raise `CloudError` instead of returning False.
        """
        try:
            with translate_errors(hook["LifecycleHookName"]):
                self._autoscaling.complete_lifecycle_action(**hook, LifecycleActionResult="CONTINUE")
        except CloudError as error:
            if last or NO_HOOK_YET not in str(error):
                raise
            return False
        return True

    def _group(self, identity: str) -> Any:
        with translate_errors(identity):
            instances = self._memberships(identity)
            if not instances:
                raise CloudError(f"instance {identity} is not in an Auto Scaling group yet")
            name = instances[0]["AutoScalingGroupName"]
            groups = self._autoscaling.describe_auto_scaling_groups(AutoScalingGroupNames=[name])
        return groups["AutoScalingGroups"][0]

    def _memberships(self, identity: str) -> list[Any]:
        """Return Auto Scaling's entry for an instance, or an empty list if the instance is in no group."""
        return list(self._autoscaling.describe_auto_scaling_instances(InstanceIds=[identity])["AutoScalingInstances"])
