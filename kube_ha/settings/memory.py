"""A stack's settings at its last `up`, kept in its own state: known to a preview, in every backend."""

import time
from collections.abc import Mapping
from typing import Any, Final

import pulumi
from pulumi.runtime import invoke

STACK: Final = "pulumi:pulumi:Stack"
STASH: Final = "pulumi:index:Stash"
SETTINGS: Final = "settings"
"""Key of all of a component's settings, as JSON. Commands read them, since a component has no stack file."""
HALF: Final = "failed to load checkpoint"
PAUSES: Final = (0.1, 0.2, 0.4, 0.8, 1.6)
"""Seconds between two looks at a state that is being written."""


def recall(name: str = "", state: Mapping[str, Any] | None = None) -> dict[str, Any]:
    """Return the saved settings of a control plane, by default of the one that is named like its stack.

    A new control plane has none. For one from 0.1.0, the zones and machine counts come from the stack's outputs.
    """
    stack = pulumi.get_stack()
    found = read(own()) if state is None else state
    for urn, resource in found.items():
        if resource["type"] == STASH and urn.endswith(f"::{name or stack}"):
            return dict(resource["outputs"]["input"])
    outputs: dict[str, Any] = next((one["outputs"] for one in found.values() if one["type"] == STACK), {})
    if name not in ("", stack) or not outputs.get("zones"):
        return {}
    masters, members = outputs.get("masters", []), outputs.get("members", [])
    counts = {"masters": 0, "etcd.members": len(members)} if masters != members else {"masters": len(masters)}
    return {"zones": outputs["zones"], **counts}


def own() -> str:
    """The full name of the stack whose program runs."""
    return f"{pulumi.get_organization()}/{pulumi.get_project()}/{pulumi.get_stack()}"


def read(stack: str) -> dict[str, Any]:
    """The resources in a stack's state, by URN.

    A backend in a folder writes it anew while the program runs, and who reads it then may find half a file.
    """
    pauses = iter(PAUSES)
    while True:
        try:
            return dict(invoke("pulumi:pulumi:readStackResourceOutputs", {"stackName": stack}).value["outputs"])
        except Exception as error:
            pause = next(pauses, None)
            if pause is None or HALF not in str(error):
                raise
            time.sleep(pause)


def keep(
    said: dict[str, Any],
    plane: pulumi.Resource,
    name: str = "",
    *,
    parent: pulumi.Resource | None = None,
    protect: bool = True,
) -> None:
    """Save the settings once the whole control plane is up, so that all may change after a failed first update."""
    # A destroy deletes the Stash first. The protection keeps it when the destroy is then refused.
    opts = pulumi.ResourceOptions(depends_on=[plane], protect=protect or None)
    if parent is not None:
        # Up to 0.2.0 a component's Stash had no parent.
        opts.parent, opts.aliases = parent, [pulumi.Alias(parent=pulumi.ROOT_STACK_RESOURCE)]
    pulumi.Stash(name or pulumi.get_stack(), input=said, opts=opts)
