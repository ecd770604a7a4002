"""Save each update's settings in the stack's state, so that the next update or preview can detect changes.

The state is used because a preview can read it with any Pulumi backend.
"""

import time
from collections.abc import Mapping, Sequence
from typing import Any, Final, cast

import pulumi
from pulumi.runtime import invoke

from kube_ha.pulumi_sdk import DependencyResource
from kube_ha.settings import keys
from kube_ha.settings.state.records import Saved

STACK: Final = "pulumi:pulumi:Stack"
STASH: Final = "pulumi:index:Stash"
SETTINGS: Final = keys.SETTINGS
PARTIAL_STATE_ERROR: Final = "failed to load checkpoint"
RETRY_DELAYS: Final = (0.1, 0.2, 0.4, 0.8, 1.6)
"""Seconds between attempts to read a state file that is being written."""


def load(name: str = "", state: Mapping[str, Any] | None = None) -> Saved:
    """Return the saved settings of a control plane. `name` defaults to the stack name.

    A new control plane has no saved settings. For a stack created by kube-ha 0.1.0, the zones and machine counts come
    from the stack's outputs.
    """
    stack = pulumi.get_stack()
    resources = read_state(current_stack()) if state is None else state
    for urn, resource in resources.items():
        if resource["type"] == STASH and urn.endswith(f"::{name or stack}"):
            return cast(Saved, dict(resource["outputs"]["input"]))
    outputs: dict[str, Any] = next((item["outputs"] for item in resources.values() if item["type"] == STACK), {})
    if name not in ("", stack) or not outputs.get("zones"):
        return {}
    masters, members = outputs.get("masters", []), outputs.get("members", [])
    if masters == members:
        return {"zones": outputs["zones"], "masters": len(masters)}
    return {"zones": outputs["zones"], "masters": 0, "etcd.members": len(members)}


def current_stack() -> str:
    return f"{pulumi.get_organization()}/{pulumi.get_project()}/{pulumi.get_stack()}"


def read_state(stack: str) -> dict[str, Any]:
    """Return the resources in a stack's state, by URN.

    The file backend rewrites the state while the program runs, so a read of a partial file is retried.
    """
    pauses = iter(RETRY_DELAYS)
    while True:
        try:
            return dict(invoke("pulumi:pulumi:readStackResourceOutputs", {"stackName": stack}).value["outputs"])
        except Exception as error:
            pause = next(pauses, None)
            if pause is None or PARTIAL_STATE_ERROR not in str(error):
                raise
            time.sleep(pause)


def save(
    values: dict[str, Any],
    control_plane: pulumi.Resource,
    name: str = "",
    *,
    parent: pulumi.Resource | None = None,
    protect: bool = True,
    is_new: bool = False,
    parts: Sequence[pulumi.Resource] = (),
) -> None:
    """Save the settings in the stack's state, for comparison at the next update.

    They are saved only after the control plane is created, so that any setting can still change after a failed first
    update.

    A destroy cannot delete what a protected resource depends on, so protecting the settings protects all `parts`.
    """
    # A dependency on a component leaves out the children of custom resources, and the components themselves.
    dependencies = [part.urn.apply(DependencyResource) for part in parts]
    opts = pulumi.ResourceOptions(depends_on=[control_plane, *dependencies], protect=protect or None)
    if parent is not None:
        # In kube-ha 0.2.0 and earlier, a component's Stash had no parent.
        opts.parent, opts.aliases = parent, None if is_new else [pulumi.Alias(parent=pulumi.ROOT_STACK_RESOURCE)]
    pulumi.Stash(name or pulumi.get_stack(), input=values, opts=opts)
