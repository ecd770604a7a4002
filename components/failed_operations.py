"""Prevent `pulumi up` from reporting success for a change that failed in an earlier update.

If AWS or Google Cloud rejects a change, their Pulumi providers usually still save the requested values as the
resource's outputs. The next update finds no difference, sends no request and succeeds. Only a refresh corrects the
state.
"""

import json
from collections.abc import Mapping
from contextlib import suppress
from copy import copy
from typing import Any, Final

import pulumi

from kube_ha.components.deployed import Deployed, Outputs
from kube_ha.pulumi_sdk import get_monitor

PACKAGES: Final = ("aws:", "gcp:")
READ_LAST: Final = {"gcp:container/cluster:Cluster": "selfLink", "gcp:container/nodePool:NodePool": "instanceGroupUrls"}
"""Output that is empty until the provider has read a new resource from the cloud. For AWS types, that is `arn`."""


def require_refresh(name: str, deployed: Deployed) -> pulumi.ResourceOptions:
    """Return component options that fail the update of a child whose state has the values of a failed operation.

    `name` must be unique in the program.
    """
    # Pulumi's test mocks cannot register hooks.
    if not deployed.resources or not hasattr(get_monitor(), "RegisterResourceHook"):
        return pulumi.ResourceOptions()
    read_last = dict(READ_LAST)

    async def check_state(args: pulumi.ResourceHookArgs) -> None:
        values = [args.old_inputs or {}, args.new_inputs or {}, args.old_outputs or {}]
        old, new, outputs = await pulumi.Output.from_input(values).future() or values  # Secrets arrive as outputs.
        is_partly_created = args.type in read_last and not outputs.get(read_last[args.type]) and old == new
        if is_partly_created or is_failed_update(old, new, outputs):
            raise pulumi.RunError(
                f"an earlier update of {args.name} failed, but Pulumi's state already has the new values. Run"
                " `pulumi up --refresh` to read the real values and repeat the change."
            )
        if adds_saved_values(old, new, outputs):
            pulumi.warn(
                f"{args.name}: Pulumi's state already has the values that this update adds, so the provider does not"
                " send them. If an earlier update of this resource failed, run `pulumi up --refresh`."
            )

    hooks = pulumi.ResourceHookBinding(before_update=[pulumi.ResourceHook(f"{name}-check-state", check_state)])

    def add_hook(args: pulumi.ResourceTransformationArgs) -> pulumi.ResourceTransformationResult | None:
        if not args.type_.startswith(PACKAGES):
            return None
        if hasattr(type(args.resource), "arn"):
            read_last[args.type_] = "arn"
        opts = copy(args.opts)
        opts.hooks = pulumi.ResourceHookBinding.merge(opts.hooks, hooks)
        return pulumi.ResourceTransformationResult(args.props, opts)

    return pulumi.ResourceOptions(transformations=[add_hook])


def is_failed_update(old: Outputs, new: Outputs, outputs: Outputs) -> bool:
    """Return whether the outputs contradict the saved inputs `old`, and already have a change of the inputs `new`.

    A refresh copies the outputs to the saved inputs, so the result is false afterwards.
    """
    saved, requested = changes(old, new)
    return (includes(outputs, requested) and not includes(outputs, saved)) or has_replaced_value(old, new, outputs)


def has_replaced_value(old: Any, new: Any, output: Any) -> bool:
    """Return whether any property has its new value instead of its old value. A missing property proves nothing."""
    if all(isinstance(value, Mapping) for value in (old, new, output)):
        return any(has_replaced_value(old.get(name), new[name], output.get(name)) for name in new)
    return None not in (old, new, output) and includes(output, new) and not includes(output, old)


def adds_saved_values(old: Outputs, new: Outputs, outputs: Outputs) -> bool:
    """Return whether the update only adds values that the outputs already have.

    Either that addition has failed before, or the inputs adopt values that the cloud chose.
    """
    saved, requested = changes(old, new)
    return includes(requested, saved) and not includes(saved, requested) and includes(outputs, requested)


def changes(old: Outputs, new: Outputs) -> tuple[Outputs, Outputs]:
    changed = [name for name in {*old, *new} if old.get(name) != new.get(name)]
    return {name: old.get(name) for name in changed}, {name: new.get(name) for name in changed}


def includes(output: Any, value: Any) -> bool:
    """Return whether an output has an input's value. Providers add defaults, reorder lists and reformat JSON."""
    if isinstance(value, Mapping):
        members = output if isinstance(output, Mapping) else {}
        return all(includes(members.get(name), item) for name, item in value.items() if not name.startswith("__"))
    if isinstance(value, list):
        return all(any(includes(other, item) for other in output or ()) for item in value)
    if isinstance(value, str) and isinstance(output, str) and value.startswith("{"):
        with suppress(ValueError):
            return bool(json.loads(value) == json.loads(output))
    return value is None or (value or None) == (output or None)
