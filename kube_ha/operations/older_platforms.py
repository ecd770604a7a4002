"""Support a platform that a user added to kube-ha 0.4.0 or earlier. It has `CloudCommands`, but no `Cluster` class."""

from collections.abc import Sequence
from types import SimpleNamespace
from typing import Any

from kube_ha.operations.base.object_store import Store
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import Resource
from kube_ha.platforms.registry import CLOUDS, Cloud


def commands_of(cloud: Cloud) -> Any:
    spec = CLOUDS[cloud]
    return spec.commands() if spec.commands and not spec.cluster else None


def store(cloud: Cloud, stack: str, cluster: str, resources: Sequence[Resource]) -> Store | None:
    """Call `CloudCommands.store` with the parts of an engine that need no Pulumi process."""
    if (commands := commands_of(cloud)) is None:
        return None
    try:
        found: Store | None = commands.store(SimpleNamespace(stack=stack, cluster=cluster, resources=lambda: resources))
    except (AttributeError, KeyError) as error:
        raise RefusedError(
            f"the store of {cloud} needs more than the resources' outputs ({error}). Use `kube-ha upgrade`, or give the"
            " platform a `Cluster` class (docs/adding-a-cloud.md)"
        ) from None
    return found
