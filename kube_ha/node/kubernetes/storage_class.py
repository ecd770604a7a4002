"""The default StorageClass, used by claims that do not set a class."""

from collections.abc import Iterable, Mapping
from typing import Any, Final

DEFAULT: Final = "storageclass.kubernetes.io/is-default-class"
OURS: Final = {"app.kubernetes.io/managed-by": "kube-ha"}
"""Labels that distinguish kube-ha's objects from a user's objects with the same name."""


def default(name: str, provisioner: str, parameters: Mapping[str, str], *, grows: bool = True) -> dict[str, Any]:
    """Return a default StorageClass that creates each volume where its first pod is scheduled."""
    return {
        "apiVersion": "storage.k8s.io/v1",
        "kind": "StorageClass",
        "metadata": {"name": name, "labels": OURS, "annotations": {DEFAULT: "true"}},
        "provisioner": provisioner,
        "parameters": dict(parameters),
        "volumeBindingMode": "WaitForFirstConsumer",
        "allowVolumeExpansion": grows,
    }


def ours(found: Mapping[str, Any]) -> bool:
    return OURS.items() <= (found["metadata"].get("labels") or {}).items()


def defaults(classes: Iterable[Mapping[str, Any]]) -> set[str]:
    all_metadata = (resource["metadata"] for resource in classes)
    return {metadata["name"] for metadata in all_metadata if (metadata.get("annotations") or {}).get(DEFAULT) == "true"}
