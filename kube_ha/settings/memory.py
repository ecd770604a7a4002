"""A stack's settings at its last `up`, kept in its own state: known to a preview, in every backend."""

import time
from typing import Any, Final

import pulumi
from pulumi.runtime import invoke

STACK: Final = "pulumi:pulumi:Stack"
STASH: Final = "pulumi:index:Stash"
HALF: Final = "failed to load checkpoint"
PAUSES: Final = (0.1, 0.2, 0.4, 0.8, 1.6)
"""Seconds between two looks at a state that is being written."""


def recall(name: str = "") -> dict[str, Any]:
    """All that is known of a control plane, by default of the one that is named like its stack: of one that is not up
    nothing, of an older program's its zones and how many machines.
    """
    stack = pulumi.get_stack()
    found = read(own())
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


def keep(said: dict[str, Any], plane: pulumi.Resource, name: str = "") -> None:
    """Remember it once all of the control plane is up: what failed half-way may still be changed."""
    # A destroy begins with it. Protected, it is not gone from a cluster whose destroy is then refused.
    opts = pulumi.ResourceOptions(depends_on=[plane], protect=True)
    pulumi.Stash(name or pulumi.get_stack(), input=said, opts=opts)
