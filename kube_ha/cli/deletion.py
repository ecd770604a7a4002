"""Reads a stack's state: its control plane, and the data that `make down` deletes. Pure."""

from collections.abc import Sequence
from typing import Any, Final

from kube_ha.components.registry import Cloud

CONTROL_PLANES: Final = {f"kube-ha:{cloud}:ControlPlane" for cloud in Cloud}
STASH: Final = "pulumi:index:Stash"
LOCAL_PACKAGES = {"pulumi", "kube-ha", "local", "tls", "random"}
"""Packages whose resources are on this machine or in the state alone."""
DATA_TYPES = ("Volume", "Bucket", "BucketV2", "Disk", "ManagedDisk", "StorageAccount")
"""Last part of the types that hold data of the cluster, in any cloud."""
DATALESS_TYPES = ("Readiness", "Stash")
"""Last part of the types that are protected for what depends on them, and hold nothing."""

Resource = dict[str, Any]


def is_local(resources: Sequence[Resource]) -> bool:
    """Whether nothing of a stack is outside this machine."""
    return {resource["type"].split(":")[0] for resource in resources} <= LOCAL_PACKAGES


def declared(resources: Sequence[Resource]) -> dict[str, Any] | None:
    """The control plane's declaration (`control_plane/declaration.py`); None if the stack is not up."""
    return next((one["inputs"] for one in resources if one["type"] in CONTROL_PLANES), None)


def outputs_of(resources: Sequence[Resource], kind: str, cluster: str) -> dict[str, Any]:
    """Return the outputs of a cluster's resource of a type, preferably of the one named like it; empty if none."""
    found = sorted((one for one in resources if one["type"] == kind), key=lambda one: name(one) != cluster)
    return dict(found[0]["outputs"]) if found else {}


def remembered(resources: Sequence[Resource]) -> dict[str, Any]:
    """The stack's settings at the last `up` that ended (`settings/lasting.py`); nothing of an older program's."""
    return next((one["outputs"]["input"] for one in resources if one["type"] == STASH), {})


def data(resources: Sequence[Resource], *, kept: bool = False) -> list[str]:
    """The data that goes with the stack, or is `kept`, for people: `volume local-master-1 (protected)`."""
    return [
        described(resource)
        for resource in resources
        if holds_data(resource) and bool(resource.get("retainOnDelete")) is kept
    ]


def holds_data(resource: Resource) -> bool:
    """Whether a resource is a volume or a store, or is protected as they are."""
    kind = resource["type"].split(":")[-1]
    return kind in DATA_TYPES or bool(resource.get("protect") and kind not in DATALESS_TYPES)


def name(resource: Resource) -> str:
    """As the program has it."""
    return str(resource["urn"].split("::")[-1])


def described(resource: Resource) -> str:
    """A resource in a line."""
    kind = resource["type"].split(":")[-1]
    return f"{kind} {name(resource)}" + (" (protected)" if resource.get("protect") else "")
