"""Lifts what a provider alone refuses to delete by: no cloud knows of it, only the stack's state does."""

import json
from collections.abc import Mapping, Sequence
from typing import Final

from kube_ha.cli.deletion import Resource
from kube_ha.cli.engine import Engine
from kube_ha.policy.clusters import GKE

GUARDS: Final[Mapping[str, str]] = {GKE: "deletionProtection"}
"""Type → the property of its outputs that the official provider reads before it deletes."""


def lift(engine: Engine, resources: Sequence[Resource]) -> None:
    """Write into the state that these may go. An `up` after it guards them again."""
    if not any(guard(one) for one in resources):
        return
    exported = json.loads(engine.read("stack", "export", "--stack", engine.stack))
    for one in exported["deployment"]["resources"]:
        if name := guard(one):
            one["inputs"][name] = one["outputs"][name] = False
    engine.read("stack", "import", "--stack", engine.stack, typed=json.dumps(exported))


def guard(resource: Resource) -> str | None:
    """The property that guards a resource; None where none does."""
    name = GUARDS.get(resource["type"])
    return name if name and resource["outputs"].get(name) else None
