"""Lifecycle hooks hold an instance before it is in service, and between its load balancers and its end."""

import time
from dataclasses import dataclass
from typing import Any, Final

from moto.autoscaling.exceptions import ValidationError

from kube_ha.offline.plugins.aws.corrections import targets

IN_SERVICE: Final = "InService"
PENDING: Final = "Pending:Wait"
STAYING: Final = (PENDING, IN_SERVICE)
LAUNCHING: Final = "autoscaling:EC2_INSTANCE_LAUNCHING"
TERMINATING: Final = "autoscaling:EC2_INSTANCE_TERMINATING"


@dataclass
class Departure:
    """An instance's progress towards termination; times are of the monotonic clock."""

    drained: float
    """When the load balancers are done with it: hooks begin no sooner, although the instance is told at once."""
    held: dict[str, float] | None = None
    """Hook → when it gives up. None: no hook has begun."""


def arrive(group: Any, state: Any) -> Any:
    """A new instance, held by the group's hooks."""
    state.held = {name: time.monotonic() + hook.heartbeat_timeout for name, hook in of(group, LAUNCHING).items()}
    if state.held:
        state.lifecycle_state = PENDING
    return state


def admit(group: Any, state: Any) -> None:
    """Put a new instance in service, or give it up, as its hooks say by now. One that is deleted gives it up."""
    hooks = of(group, LAUNCHING)
    over = {name for name, end in state.held.items() if name not in hooks or end < time.monotonic()}
    if any(name not in hooks or hooks[name].default_result == "ABANDON" for name in over):
        begin(group, state)
    elif over == state.held.keys():
        state.lifecycle_state = IN_SERVICE


def begin(group: Any, state: Any) -> None:
    """Take an instance out of service."""
    state.lifecycle_state = "Terminating"
    state.departure = Departure(time.monotonic() + targets.deregister(group, state.instance.id))


def proceed(group: Any, state: Any) -> None:
    """Bring an instance that leaves as far as it may go by now."""
    departure, now = state.departure, time.monotonic()
    if now < departure.drained:
        return
    hooks = of(group, TERMINATING)
    if departure.held is None:
        departure.held = {name: now + hook.heartbeat_timeout for name, hook in hooks.items()}
        state.lifecycle_state = "Terminating:Wait"
    # A hook that is deleted lets go of what it holds.
    departure.held = {name: end for name, end in departure.held.items() if name in hooks and now < end}
    if not departure.held:
        state.lifecycle_state = "Terminating:Proceed"
        if state.instance.state in {"running", "stopped"}:
            group.ec2_backend.terminate_instances([state.instance.id])


def of(group: Any, transition: str) -> dict[str, Any]:
    """The group's hooks for instances that begin, or that end, by name."""
    hooks = group.autoscaling_backend.describe_lifecycle_hooks(group.name)
    return {hook.name: hook for hook in hooks if hook.lifecycle_transition == transition}


def complete(group: Any, state: Any, hook: str, result: str) -> None:
    """One hook is done with an instance; if it gives up, so do the others."""
    held = holding(state, hook)
    if result == "ABANDON" and state.lifecycle_state == PENDING:
        begin(group, state)
    elif result == "ABANDON":
        held.clear()
    else:
        del held[hook]


def extend(group: Any, state: Any, hook: str) -> None:
    """A hook needs its whole time again."""
    found = (of(group, LAUNCHING) | of(group, TERMINATING))[hook]
    holding(state, hook)[hook] = time.monotonic() + found.heartbeat_timeout


def holding(state: Any, hook: str) -> dict[str, float]:
    """The hooks that hold an instance, this one among them.

    Raises:
        ValidationError: the hook has not begun, or is over.
    """
    holder = state if state.lifecycle_state == PENDING else getattr(state, "departure", None)
    held: dict[str, float] = (holder and holder.held) or {}
    if hook not in held:
        raise ValidationError(f"No active Lifecycle Action found with instance ID {state.instance.id}")
    return held
