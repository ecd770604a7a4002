"""Turns off deletion protection that is enforced by a Pulumi provider and not by the cloud.

Such protection exists only as a property in the Pulumi state.
"""

import json
from collections.abc import Mapping, Sequence
from typing import Final

from kube_ha.cli.base.engine import Engine
from kube_ha.operations.base.stack_state import Resource
from kube_ha.policy.clusters import GKE

GUARDS: Final[Mapping[str, str]] = {GKE: "deletionProtection"}
"""Maps a resource type to the output property that makes the provider refuse to delete such a resource."""


def disable(engine: Engine, resources: Sequence[Resource]) -> None:
    """Turn off the providers' deletion protection on `resources` by editing the Pulumi state.

    The next update turns the protection on again.
    """
    if not any(active_guard(resource) for resource in resources):
        return
    exported = json.loads(engine.read("stack", "export", "--stack", engine.stack))
    for resource in exported["deployment"]["resources"]:
        if name := active_guard(resource):
            resource["inputs"][name] = resource["outputs"][name] = False
    engine.read("stack", "import", "--stack", engine.stack, typed=json.dumps(exported))


def active_guard(resource: Resource) -> str | None:
    name = GUARDS.get(resource["type"])
    return name if name and resource["outputs"].get(name) else None
