"""Lifecycle hooks, which pause an instance before it enters service, and between deregistration and termination."""

import time
from dataclasses import dataclass
from typing import Any, Final

from moto.autoscaling.exceptions import ValidationError

from tests.emulation.providers.aws.corrections import targets

IN_SERVICE: Final = "InService"
PENDING: Final = "Pending:Wait"
ACTIVE_STATES: Final = (PENDING, IN_SERVICE)
LAUNCHING: Final = "autoscaling:EC2_INSTANCE_LAUNCHING"
TERMINATING: Final = "autoscaling:EC2_INSTANCE_TERMINATING"


@dataclass
class Termination:
    """An instance's progress towards termination. Times are on the monotonic clock."""

    drained: float
    """Time when load balancer draining ends. Hooks start only then, although the instance metadata changes at once."""
    held: dict[str, float] | None = None
    """Deadline of each active hook, or None if the hooks have not started."""


def start_launch_hooks(group: Any, state: Any) -> Any:
    state.held = {name: time.monotonic() + hook.heartbeat_timeout for name, hook in hooks_for(group, LAUNCHING).items()}
    if state.held:
        state.lifecycle_state = PENDING
    return state


def advance_launch(group: Any, state: Any) -> None:
    """Put a pending instance in service or abandon it, as its hooks require. Deleting a hook abandons the instance."""
    hooks = hooks_for(group, LAUNCHING)
    expired = {name for name, deadline in state.held.items() if name not in hooks or deadline < time.monotonic()}
    if any(name not in hooks or hooks[name].default_result == "ABANDON" for name in expired):
        begin_termination(group, state)
    elif expired == state.held.keys():
        state.lifecycle_state = IN_SERVICE


def begin_termination(group: Any, state: Any) -> None:
    state.lifecycle_state = "Terminating"
    state.departure = Termination(time.monotonic() + targets.deregister(group, state.instance.id))


def advance_termination(group: Any, state: Any) -> None:
    departure, now = state.departure, time.monotonic()
    if now < departure.drained:
        return
    hooks = hooks_for(group, TERMINATING)
    if departure.held is None:
        departure.held = {name: now + hook.heartbeat_timeout for name, hook in hooks.items()}
        state.lifecycle_state = "Terminating:Wait"
    # A deleted hook releases the instance.
    departure.held = {name: deadline for name, deadline in departure.held.items() if name in hooks and now < deadline}
    if not departure.held:
        state.lifecycle_state = "Terminating:Proceed"
        if state.instance.state in {"running", "stopped"}:
            group.ec2_backend.terminate_instances([state.instance.id])


def hooks_for(group: Any, transition: str) -> dict[str, Any]:
    hooks = group.autoscaling_backend.describe_lifecycle_hooks(group.name)
    return {hook.name: hook for hook in hooks if hook.lifecycle_transition == transition}


def complete(group: Any, state: Any, hook: str, result: str) -> None:
    """Complete one hook for an instance. The result ABANDON also ends the other hooks."""
    held = active_hooks(state, hook)
    if result == "ABANDON" and state.lifecycle_state == PENDING:
        begin_termination(group, state)
    elif result == "ABANDON":
        held.clear()
    else:
        del held[hook]


def extend(group: Any, state: Any, hook: str) -> None:
    """Restart a hook's heartbeat timeout."""
    definition = (hooks_for(group, LAUNCHING) | hooks_for(group, TERMINATING))[hook]
    active_hooks(state, hook)[hook] = time.monotonic() + definition.heartbeat_timeout


def active_hooks(state: Any, hook: str) -> dict[str, float]:
    """Return the deadlines of an instance's active hooks, which must include `hook`.

    Raises:
        ValidationError: The hook has not started or has already ended.
    """
    holder = state if state.lifecycle_state == PENDING else getattr(state, "departure", None)
    held: dict[str, float] = (holder and holder.held) or {}
    if hook not in held:
        raise ValidationError(f"No active Lifecycle Action found with instance ID {state.instance.id}")
    return held
