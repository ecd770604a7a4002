"""Queries on a stack's exported state: its control plane, its saved settings and its data. Does no I/O."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from kube_ha.platforms.registry import Cloud, Management
from kube_ha.settings.state.records import Declaration, Saved

CONTROL_PLANES: Final = {f"kube-ha:{cloud}:ControlPlane" for cloud in Cloud}
STACK: Final = "pulumi:pulumi:Stack"
STASH: Final = "pulumi:index:Stash"
EKS: Final = "aws:eks/cluster:Cluster"
AKS: Final = "azure-native:containerservice:ManagedCluster"
GKE: Final = "gcp:container/cluster:Cluster"
LOCAL_GROUP: Final = "local:index:MachineGroup"
LOCAL_PACKAGES = {"pulumi", "kube-ha", "local", "tls", "random"}
"""Pulumi packages that create nothing in a real cloud. Their resources exist only on this host or in the Pulumi state.
"""
DATA_TYPES = ("Volume", "Bucket", "BucketV2", "Disk", "ManagedDisk", "StorageAccount", "Host")
"""Type names, without package and module, of the Pulumi resources that hold cluster data in any cloud."""
DATALESS_TYPES = ("RandomPassword", "Readiness", "Rollout", "Stash")
"""Pulumi resource types that hold no data, although they have the `protect` option.

The names omit the package and module. `kube-ha down` does not list these resources as data that will be lost. They are
protected only because other resources depend on them.
"""

Resource = dict[str, Any]


def is_local(resources: Sequence[Resource]) -> bool:
    """Return whether the stack has no resources outside this host."""
    return {resource["type"].split(":")[0] for resource in resources} <= LOCAL_PACKAGES


def has_endpoint(resources: Sequence[Resource]) -> bool:
    """Return whether a completed update has exported the API's endpoint."""
    return bool(stack_outputs(resources).get("endpoint"))


def stack_outputs(resources: Sequence[Resource]) -> dict[str, Any]:
    """Return the stack's outputs. A secret is a mapping that holds its ciphertext."""
    return next((resource.get("outputs") or {} for resource in resources if resource["type"] == STACK), {})


def control_plane_inputs(resources: Sequence[Resource]) -> Declaration | None:
    """Return the inputs of the ControlPlane component, or None if the stack is not deployed."""
    return next((resource.get("inputs") for resource in resources if resource["type"] in CONTROL_PLANES), None)


def deployed_cloud(resources: Sequence[Resource]) -> Cloud | None:
    types = (resource["type"] for resource in resources if resource["type"] in CONTROL_PLANES)
    return next((Cloud(kind.split(":")[1]) for kind in types), None)


def is_managed(declaration: Declaration) -> bool:
    return declaration.get("controlPlane") == Management.MANAGED


def outputs_of(resources: Sequence[Resource], kind: str, cluster: str) -> dict[str, Any]:
    """Return the outputs of a resource of type `kind`, or `{}` if there is none.

    If several resources have this type, prefer the resource whose name equals `cluster`.
    """
    matches = sorted(
        (resource for resource in resources if resource["type"] == kind),
        key=lambda resource: resource_name(resource) != cluster,
    )
    return dict(matches[0]["outputs"]) if matches else {}


def saved_settings(resources: Sequence[Resource]) -> Saved:
    """Return the stack settings that the last complete update saved in the Pulumi state.

    The result is empty if that update was run by an older kube-ha version, which saved no settings.
    """
    return next((resource["outputs"]["input"] for resource in resources if saved_cloud(resource)), Saved())


def saved_cloud(resource: Mapping[str, Any]) -> str:
    """Return the cloud in a Stash with saved settings, or an empty string for any other resource or Stash."""
    saved = (resource.get("outputs") or {}).get("input") if resource["type"] == STASH else None
    return str(saved.get("cloud", "")) if isinstance(saved, Mapping) and "controlPlane" in saved else ""


def describe_data(resources: Sequence[Resource], *, kept: bool = False) -> list[str]:
    """Return one line of text for each of the stack's data resources, such as volumes and buckets.

    By default, list the resources that `kube-ha down` deletes. With `kept=True`, list the resources that it keeps.
    """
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
