"""Patches for Auto Scaling requests that terminate instances, act on lifecycle hooks or delete groups."""

from typing import Any

from moto.autoscaling.exceptions import AutoscalingClientError, ValidationError
from moto.autoscaling.models import TerminateInstanceActivity
from moto.autoscaling.responses import AutoScalingResponse
from moto.core.responses import ActionResult, EmptyResult

from kube_ha.offline.plugins.aws.corrections import hooks, targets
from kube_ha.offline.plugins.aws.corrections.groups import settle, turn
from kube_ha.offline.plugins.aws.corrections.hooks import STAYING
from kube_ha.offline.plugins.aws.corrections.replacing import add, correct


def managed(request: Any) -> tuple[Any, Any]:
    """Return the group and the lifecycle record of the instance in a request.

    Raises:
        ValidationError: The instance is not in a group.
    """
    instance_id = request._get_param("InstanceId")
    for state in request.autoscaling_backend.describe_auto_scaling_instances([instance_id]):
        return state.auto_scaling_group, state
    raise ValidationError(f"Instance Id not found - No managed instance found for instance ID: {instance_id}")


@correct(AutoScalingResponse)
def terminate_instance_in_auto_scaling_group(self: Any) -> Any:
    with turn:
        group, state = managed(self)
        before = group.desired_capacity
        if state.lifecycle_state in STAYING:
            group.desired_capacity -= int(self._get_bool_param("ShouldDecrementDesiredCapacity", False))
            hooks.begin(group, state)
            settle(group)
    return ActionResult({"Activity": TerminateInstanceActivity(state.instance, before)})


@add(AutoScalingResponse)
def complete_lifecycle_action(self: Any) -> Any:
    with turn:
        group, state = managed(self)
        hooks.complete(group, state, self._get_param("LifecycleHookName"), self._get_param("LifecycleActionResult"))
        settle(group)
    return EmptyResult()


@add(AutoScalingResponse)
def record_lifecycle_action_heartbeat(self: Any) -> Any:
    with turn:
        group, state = managed(self)
        hooks.extend(group, state, self._get_param("LifecycleHookName"))
    return EmptyResult()


@correct(AutoScalingResponse)
def delete_auto_scaling_group(self: Any) -> Any:
    """Delete a group that has instances only with `ForceDelete`, and then skip its lifecycle hooks."""
    name, groups = self._get_param("AutoScalingGroupName"), self.autoscaling_backend.autoscaling_groups
    with turn:
        if name not in groups:
            raise ValidationError(f"AutoScalingGroup name not found - AutoScalingGroup '{name}' not found")
        group = groups[name]
        if group.instance_states and not self._get_bool_param("ForceDelete", False):
            message = "You cannot delete an AutoScalingGroup while there are instances still in the group."
            raise AutoscalingClientError("ResourceInUse", message)
        del groups[name]
        for state in group.instance_states:
            targets.deregister(group, state.instance.id)
            group.ec2_backend.terminate_instances([state.instance.id])
    return EmptyResult()
