"""Keep a component apart from the other clusters and resources of its program."""

from collections.abc import Mapping
from typing import Any, Final
from weakref import WeakKeyDictionary

import pulumi

from kube_ha.operations.base.stack_state import CONTROL_PLANES, STACK, STASH, saved_cloud
from kube_ha.pulumi_sdk import ResourceMonitorStub, get_monitor
from kube_ha.settings.stack import SettingsError

_claimed: Final[WeakKeyDictionary[object, set[tuple[str, str]]]] = WeakKeyDictionary()


def claim_name(name: str, cloud: str) -> None:
    """Raise SettingsError if the program already has a cluster with this name in this cloud."""
    # With Pulumi's own mocks, one monitor may serve many tests that each create the same cluster.
    if isinstance(monitor := get_monitor(), ResourceMonitorStub):
        if (name, cloud) in _claimed.setdefault(monitor, set()):
            raise SettingsError(
                f"this program already has a cluster named {name} on {cloud}. Their resources would get the same names"
                " and tags. Choose another name."
            )
        _claimed[monitor].add((name, cloud))


def own_state(state: Mapping[str, Any], type_: str, name: str, cloud: str) -> dict[str, Any]:
    """Return the part of a stack's state in which a name identifies one cluster: kube-ha's resources in one cloud.

    The saved settings of a component with the same type stay in any case, so that a change of its cloud is refused.
    """
    plane = f"kube-ha:{cloud}:ControlPlane"
    parents = [urn.replace(f"${plane}::", "::") for urn in state if urn.endswith(f"{plane}::{name}")]

    def is_own(urn: str, resource: Mapping[str, Any]) -> bool:
        if resource["type"] == STASH:
            saved = saved_cloud(resource)
            return saved == cloud or (bool(saved) and not parents and urn.endswith(f"{type_}${STASH}::{name}"))
        if resource["type"] == STACK:
            return any(parent.split("::")[2] in CONTROL_PLANES for parent in parents)
        return plane in urn or urn in parents

    return {urn: resource for urn, resource in state.items() if is_own(urn, resource)}


def generic_alias(state: Mapping[str, Any], generic: str, name: str) -> list[pulumi.Alias]:
    """Return the alias with which a program switches from `ControlPlane` to a typed class without replacements."""
    return [pulumi.Alias(type_=generic)] if any(urn.endswith(f"{generic}::{name}") for urn in state) else []
