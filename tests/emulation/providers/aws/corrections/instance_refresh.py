"""Instance refresh: replaces outdated instances one at a time, each after its replacement is in service."""

from collections.abc import Sequence
from typing import Any

from moto.autoscaling.exceptions import AutoscalingClientError, ValidationError
from moto.autoscaling.responses import AutoScalingResponse
from moto.core.responses import ActionResult
from moto.moto_api._internal import mock_random

from tests.emulation.providers.aws.corrections import hooks
from tests.emulation.providers.aws.corrections.patching import add_method


def requested_group(request: Any) -> Any:
    name = request._get_param("AutoScalingGroupName")
    if name not in request.autoscaling_backend.autoscaling_groups:
        raise ValidationError(f"AutoScalingGroup name not found - AutoScalingGroup '{name}' not found")
    return request.autoscaling_backend.autoscaling_groups[name]


@add_method(AutoScalingResponse)
def start_instance_refresh(self: Any) -> Any:
    group = requested_group(self)
    if getattr(group, "refreshes", False):
        raise AutoscalingClientError("InstanceRefreshInProgress", "An Instance Refresh is already in progress")
    group.is_cancelling, group.refreshes = False, True
    return ActionResult({"InstanceRefreshId": str(mock_random.uuid4())})


@add_method(AutoScalingResponse)
def cancel_instance_refresh(self: Any) -> Any:
    requested_group(self).is_cancelling = True
    return ActionResult({"InstanceRefreshId": str(mock_random.uuid4())})


def surge_capacity(group: Any, serving: Sequence[Any]) -> int:
    """Return 1 while a refresh runs. Even a cancelled refresh first waits for the hooks of its new instance."""
    if not getattr(group, "refreshes", False):
        return 0
    is_launching = any(state.lifecycle_state == hooks.PENDING for state in group.instance_states)
    return int(is_launching or (not group.is_cancelling and bool(outdated(group, serving))))


def advance_refresh(group: Any, serving: Sequence[Any]) -> None:
    """Start to terminate one outdated instance if its replacement is in service. End the refresh if none is left."""
    if not surge_capacity(group, serving):
        group.refreshes = False
    elif len(serving) > group.desired_capacity and len(serving) == len(group.instance_states):
        hooks.begin_termination(group, outdated(group, serving)[0])


def outdated(group: Any, serving: Sequence[Any]) -> list[Any]:
    version = str(group.launch_template_version)
    return [state for state in serving if state.instance.launched_from["Version"] != version]
