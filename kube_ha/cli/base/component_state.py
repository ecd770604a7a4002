"""Finds a control plane component, its settings and its provider in a Pulumi state.

The state belongs to the user's own Pulumi program. This module does no I/O.
"""

import json
from collections.abc import Sequence
from typing import Any, Final

from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import CONTROL_PLANES, STASH, Resource, resource_name, saved_cloud
from kube_ha.settings.keys import SETTINGS
from kube_ha.settings.text.config_text import config_text

SECRET_SIGNATURE: Final = ("4dabf18193072939515e22adb298388d", "1b47061264138c4ac30d75fd1eb44270")
"""The key and the value that mark a secret in Pulumi's state. Pulumi's SDK has them too, but is slow to import."""


def choose_cluster(resources: Sequence[Resource], stack: str, requested: str) -> str:
    """Return a cluster's name, or CLOUD/NAME if clusters on several clouds have that name."""
    planes = {qualified_name(item): resource_name(item) for item in resources if item["type"] in CONTROL_PLANES}
    names = sorted(name if list(planes.values()).count(name) == 1 else long for long, name in planes.items())
    if requested in planes:
        return requested
    if not names:
        raise RefusedError(
            f"stack {stack} has no kube-ha control plane. Run `pulumi stack ls` to list the project's stacks, and"
            " choose one with --stack"
        )
    if requested and requested not in names:
        raise RefusedError(f"--cluster {requested}: not found in stack {stack}. Available clusters: {', '.join(names)}")
    if not requested and len(names) > 1:
        raise RefusedError(
            f"stack {stack} has several clusters: {', '.join(names)}. Choose one, for example --cluster {names[0]}"
        )
    return requested or names[0]


def qualified_name(resource: Resource) -> str:
    cloud = saved_cloud(resource) or resource["type"].split(":")[1]
    return f"{cloud}/{resource_name(resource)}"


def resources_of(resources: Sequence[Resource], cluster: str) -> list[Resource]:
    """Return the resources of one cluster: the control plane component, its descendants, and its saved settings.

    `resources` must list each parent before its children.
    """
    selected: dict[str, Resource] = {}
    for resource in resources:
        may_be_root = resource["type"] in CONTROL_PLANES or saved_cloud(resource)
        is_root = may_be_root and cluster in (resource_name(resource), qualified_name(resource))
        if is_root or resource.get("parent") in selected:
            selected[resource["urn"]] = resource
    return list(selected.values())


def settings_of(resources: Sequence[Resource], cluster: str) -> dict[str, str]:
    """Return the settings of a cluster's last complete update, encoded like Pulumi configuration values."""
    for resource in resources_of(resources, cluster):
        saved = resource["outputs"].get("input") if resource["type"] == STASH else None
        if isinstance(saved, dict) and SETTINGS in saved:
            return {key: config_text(value) for key, value in json.loads(saved[SETTINGS]).items()}
    raise RefusedError(
        f"the Pulumi state does not contain the settings of cluster {cluster}. To save them, run `pulumi up` once"
        " with kube-ha 0.3.0 or newer"
    )


def provider_of(resources: Sequence[Resource], cluster: str, package: str) -> dict[str, Any]:
    managed = (resource for resource in resources_of(resources, cluster) if resource["type"].startswith(f"{package}:"))
    urn = next((resource["provider"].rpartition("::")[0] for resource in managed if resource.get("provider")), None)
    return next((dict(resource.get("inputs") or {}) for resource in resources if resource["urn"] == urn), {})


def is_encrypted(value: Any) -> bool:
    return '"ciphertext"' in json.dumps(value)


def reveal_secrets(value: Any) -> Any:
    """Return a value from `pulumi stack export --show-secrets` with its secrets as plain values."""
    if isinstance(value, dict) and SECRET_SIGNATURE in value.items():
        return reveal_secrets(json.loads(value["plaintext"]))
    if isinstance(value, dict):
        return {key: reveal_secrets(item) for key, item in value.items()}
    return [reveal_secrets(item) for item in value] if isinstance(value, list) else value
