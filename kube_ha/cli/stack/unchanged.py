"""Decide from a preview whether `pulumi up` would leave the state as it is. Does no I/O.

A preview without steps is not enough, because an update also saves changed outputs and resource options.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from kube_ha.cli.base.file_backend import is_from_other_pulumi
from kube_ha.operations.base.stack_state import Resource

OPTIONS: Final = ("parent", "provider", "protect", "ignoreChanges", "additionalSecretOutputs", "customTimeouts")
"""Resource options that have the same name in a plan and in the state."""
UNSAVED_INPUTS: Final = {"hosts:index:Host": "sources"}
"""Maps resource types to an input that is unknown in every preview, and never read from the state."""


def is_unchanged(saved_plan: Mapping[str, Any], event_log: Iterable[str], resources: Sequence[Resource]) -> bool:
    """Return whether the plan from `pulumi preview --save-plan` equals the state. Return False if in doubt."""
    plans = saved_plan.get("resourcePlans") or {}
    if (
        is_from_other_pulumi(saved_plan)
        or not resources
        or sorted(plans) != sorted(resource["urn"] for resource in resources)
    ):
        return False
    steps = (event.get("resourcePreEvent", {}).get("metadata") for event in map(json.loads, event_log))
    # A plan lacks this option.
    retained = {step["urn"] for step in steps if step and (step.get("new") or {}).get("retainOnDelete")}
    return all(
        is_same(plans[resource["urn"]], resource)
        and (resource["urn"] in retained) == bool(resource.get("retainOnDelete"))
        for resource in resources
    )


def is_same(plan: Mapping[str, Any], resource: Resource) -> bool:
    if plan.get("steps") != ["same"] or not (goal := plan.get("goal")):
        return False
    return (
        changed_names(goal.get("inputDiff")) <= {UNSAVED_INPUTS.get(resource["type"])}
        and not changed_names(goal.get("outputDiff"))
        and all((goal.get(option) or None) == (resource.get(option) or None) for option in OPTIONS)
        and set(goal.get("dependencies") or ()) == set(resource.get("dependencies") or ())
    )


def changed_names(diff: Mapping[str, Any] | None) -> set[str]:
    return {name for names in (diff or {}).values() for name in names or ()}
