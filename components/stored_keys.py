"""Find the symmetric keys that earlier updates created for a `Pki` component.

Up to kube-ha 0.4.0, a key was a `RandomBytes` resource. A stack must keep such a resource, or lose its Secrets.
"""

from collections.abc import Mapping
from typing import Any, Final

import pulumi

from kube_ha.components.inputs import wait
from kube_ha.control_plane import downloads
from kube_ha.control_plane.exposed_keys import PKI, RANDOM_BYTES
from kube_ha.control_plane.recovery import ENCRYPTION
from kube_ha.pulumi_sdk import unwrap_rpc_secret
from kube_ha.settings.state import saved_settings

RANDOM_ID: Final = "random:index/randomId:RandomId"
RANDOM_PASSWORD: Final = "random:index/randomPassword:RandomPassword"  # noqa: S105 - a resource type
VALUES: Final = {RANDOM_ID: "hex", RANDOM_BYTES: "base64", RANDOM_PASSWORD: "result"}
"""Name of the output that holds the value of each resource type."""

Stored = dict[tuple[str, str], str]
"""Maps a child's type, and its name without the component's name, to its value."""


def read_state() -> Mapping[str, Any]:
    try:
        return saved_settings.read_state(saved_settings.current_stack())
    except Exception:
        # A user's own mocks need not answer this call.
        if downloads.is_mocked():
            return {}
        raise


def find(state: Mapping[str, Any], urn: pulumi.Output[str], uid: pulumi.Output[str]) -> Stored:
    """Return the random values of the component with this URN and this cluster ID.

    The ID finds a component that the user has renamed or moved, because the engine has resolved its aliases.
    """
    if not any(resource["type"] == PKI for resource in state.values()):
        return {}
    found = children(state, str(wait(urn.future())))
    if any(name == ENCRYPTION for _, name in found):
        return found
    own_uid = wait(uid.future())
    for other in (children(state, other) for other, resource in state.items() if resource["type"] == PKI):
        if own_uid and other.get((RANDOM_ID, "uid")) == own_uid:
            found |= other
    return found


def children(state: Mapping[str, Any], parent: str) -> Stored:
    stack, project, types, name = parent.split("::", 3)
    found: Stored = {}
    for type_, output in VALUES.items():
        prefix = f"{stack}::{project}::{types}${type_}::{name}-"
        for urn in (urn for urn in state if urn.startswith(prefix)):
            outputs = unwrap_rpc_secret(state[urn]["outputs"])
            found[type_, urn.removeprefix(prefix)] = unwrap_rpc_secret(outputs.get(output, ""))
    return found
