"""Queries on a stack's exported state: its control plane, its saved settings and its data. Does no I/O."""

from collections.abc import Sequence
from typing import Any, Final

from kube_ha.components.registry import Cloud

CONTROL_PLANES: Final = {f"kube-ha:{cloud}:ControlPlane" for cloud in Cloud}
STASH: Final = "pulumi:index:Stash"
LOCAL_PACKAGES = {"pulumi", "kube-ha", "local", "tls", "random"}
"""Pulumi packages whose resources exist only on this host or in the state."""
DATA_TYPES = ("Volume", "Bucket", "BucketV2", "Disk", "ManagedDisk", "StorageAccount")
"""Last segment of the resource types that hold cluster data, in any cloud."""
DATALESS_TYPES = ("Readiness", "Stash")
"""Last segment of the resource types that hold no data. They are protected only for the sake of their dependents."""

Resource = dict[str, Any]


def is_local(resources: Sequence[Resource]) -> bool:
    """Return whether the stack has no resources outside this host."""
    return {resource["type"].split(":")[0] for resource in resources} <= LOCAL_PACKAGES


def control_plane_inputs(resources: Sequence[Resource]) -> dict[str, Any] | None:
    """Return the control plane's declaration (its inputs), or None if the stack is not deployed."""
    return next((resource["inputs"] for resource in resources if resource["type"] in CONTROL_PLANES), None)


def outputs_of(resources: Sequence[Resource], kind: str, cluster: str) -> dict[str, Any]:
    """Return the outputs of a resource of type `kind`, preferring the one named like the cluster, or `{}`."""
    matches = sorted(
        (resource for resource in resources if resource["type"] == kind),
        key=lambda resource: resource_name(resource) != cluster,
    )
    return dict(matches[0]["outputs"]) if matches else {}


def saved_settings(resources: Sequence[Resource]) -> dict[str, Any]:
    """Return the settings saved by the last complete update. Empty if an older kube-ha version ran that update."""
    return next((resource["outputs"]["input"] for resource in resources if resource["type"] == STASH), {})


def describe_data(resources: Sequence[Resource], *, kept: bool = False) -> list[str]:
    """Describe the data that is deleted with the stack, or with `kept` the data that is retained."""
    return [
        describe_resource(resource)
        for resource in resources
        if holds_data(resource) and bool(resource.get("retainOnDelete")) is kept
    ]


def holds_data(resource: Resource) -> bool:
    kind = resource["type"].split(":")[-1]
    return kind in DATA_TYPES or bool(resource.get("protect") and kind not in DATALESS_TYPES)


def resource_name(resource: Resource) -> str:
    return str(resource["urn"].split("::")[-1])


def describe_resource(resource: Resource) -> str:
    kind = resource["type"].split(":")[-1]
    return f"{kind} {resource_name(resource)}" + (" (protected)" if resource.get("protect") else "")
