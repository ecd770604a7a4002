"""Patches for Auto Scaling requests that terminate instances, act on lifecycle hooks or delete groups."""

from typing import Any

from moto.autoscaling.exceptions import AutoscalingClientError, ValidationError
from moto.autoscaling.models import TerminateInstanceActivity
from moto.autoscaling.responses import AutoScalingResponse
from moto.core.responses import ActionResult, EmptyResult

from tests.emulation.providers.aws.corrections import hooks, targets
from tests.emulation.providers.aws.corrections.groups import groups_lock, reconcile
from tests.emulation.providers.aws.corrections.hooks import ACTIVE_STATES
from tests.emulation.providers.aws.corrections.patching import add_method, replace_method


def find_managed_instance(request: Any) -> tuple[Any, Any]:
    instance_id = request._get_param("InstanceId")
    for state in request.autoscaling_backend.describe_auto_scaling_instances([instance_id]):
        return state.auto_scaling_group, state
    raise ValidationError(f"Instance Id not found - No managed instance found for instance ID: {instance_id}")


@replace_method(AutoScalingResponse)
def terminate_instance_in_auto_scaling_group(self: Any) -> Any:
    with groups_lock:
        group, state = find_managed_instance(self)
        before = group.desired_capacity
        if state.lifecycle_state in ACTIVE_STATES:
            group.desired_capacity -= int(self._get_bool_param("ShouldDecrementDesiredCapacity", False))
            hooks.begin_termination(group, state)
            reconcile(group)
    return ActionResult({"Activity": TerminateInstanceActivity(state.instance, before)})


@add_method(AutoScalingResponse)
def complete_lifecycle_action(self: Any) -> Any:
    with groups_lock:
        group, state = find_managed_instance(self)
        hooks.complete(group, state, self._get_param("LifecycleHookName"), self._get_param("LifecycleActionResult"))
        reconcile(group)
    return EmptyResult()


@add_method(AutoScalingResponse)
def record_lifecycle_action_heartbeat(self: Any) -> Any:
    with groups_lock:
        group, state = find_managed_instance(self)
        hooks.extend(group, state, self._get_param("LifecycleHookName"))
    return EmptyResult()


@replace_method(AutoScalingResponse)
def delete_auto_scaling_group(self: Any) -> Any:
    """Delete a group that has instances only with `ForceDelete`, and then skip its lifecycle hooks."""
    name, groups = self._get_param("AutoScalingGroupName"), self.autoscaling_backend.autoscaling_groups
    with groups_lock:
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


@replace_method(AutoScalingResponse)
def describe_scaling_activities(self: Any) -> Any:
    """Return no activities, because the emulator keeps no history of launches."""
    return ActionResult({"Activities": []})
