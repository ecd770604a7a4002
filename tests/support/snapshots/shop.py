"""Sample API extensions: an aggregated API and a CRD."""

from typing import Any, Final

METRICS: Final = {
    "apiVersion": "apiregistration.k8s.io/v1",
    "kind": "APIService",
    "metadata": {"name": "v1beta1.metrics.k8s.io"},
    "spec": {
        "group": "metrics.k8s.io", "version": "v1beta1", "groupPriorityMinimum": 100, "versionPriority": 100,
        "service": {"namespace": "kube-system", "name": "metrics-server"},
    },
}  # fmt: skip
"""An aggregated API that is unavailable because its Service is missing."""

OPEN_SCHEMA: Final = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
CARTS: Final = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "carts.example.com"},
    "spec": {
        "group": "example.com", "scope": "Namespaced", "names": {"plural": "carts", "kind": "Cart"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": OPEN_SCHEMA}],
    },
}  # fmt: skip


def cart(namespace: str) -> dict[str, Any]:
    metadata = {"namespace": namespace, "name": "first"}
    return {"apiVersion": "example.com/v1", "kind": "Cart", "metadata": metadata, "spec": {"apples": 3}}
