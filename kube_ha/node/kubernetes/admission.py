"""Mutations of new objects by the API server itself: no webhook has to run, or can be dead. Pure."""

from collections.abc import Mapping
from typing import Any, Final

from kube_ha.node.kubernetes.workloads import Document

GROUP: Final = "admissionregistration.k8s.io"


def objects(name: str, *, binding: Document | None = None, **policy: Any) -> list[Document]:
    """A MutatingAdmissionPolicy that holds everywhere; `binding` says more of where its parameters are."""
    metadata = {"name": name}
    return [
        {
            "apiVersion": f"{GROUP}/v1",
            "kind": "MutatingAdmissionPolicy",
            "metadata": metadata,
            # Without what it writes, an object would seem to work, and fail later.
            "spec": {"failurePolicy": "Fail", "reinvocationPolicy": "Never", **policy},
        },
        {
            "apiVersion": f"{GROUP}/v1",
            "kind": "MutatingAdmissionPolicyBinding",
            "metadata": metadata,
            "spec": {"policyName": name, **(binding or {})},
        },
    ]


def matched(resource: str, *operations: str) -> Document:
    """`matchConstraints` of one kind of Kubernetes' own objects."""
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": list(operations), "resources": [resource]}
    return {"resourceRules": [rule]}


def conditions(expressions: Mapping[str, str]) -> list[Document]:
    """`matchConditions`, by their names."""
    return [{"name": name, "expression": expression} for name, expression in expressions.items()]


def applied(expression: str) -> Document:
    """A mutation that merges."""
    return {"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": expression}}


def patched(expression: str) -> Document:
    """A mutation by JSON patch, which may also write lists that cannot be merged."""
    return {"patchType": "JSONPatch", "jsonPatch": {"expression": expression}}
