"""Kubernetes' objects as its API server writes them to etcd: what their keys say, and the little that is read of their
values without an API server. Pure.
"""

import json
from dataclasses import dataclass
from typing import Final

from kube_ha.node.etcd.protobuf import fields

PREFIX: Final = "/registry/"
PROTOBUF: Final = b"k8s\0"
"""The prefix of a `runtime.Unknown`. Objects of CustomResourceDefinitions are JSON."""

OTHER_NAMES: Final = {"minions": "nodes", "ingress": "ingresses", "controllers": "replicationcontrollers"}
"""Names of the first years, which only etcd still knows."""

SHORT: Final = {
    "cj": "cronjobs", "cm": "configmaps", "crd": "customresourcedefinitions", "deploy": "deployments",
    "ds": "daemonsets", "ep": "endpoints", "ev": "events", "hpa": "horizontalpodautoscalers", "ing": "ingresses",
    "netpol": "networkpolicies", "no": "nodes", "ns": "namespaces", "pc": "priorityclasses",
    "pdb": "poddisruptionbudgets", "po": "pods", "pv": "persistentvolumes", "pvc": "persistentvolumeclaims",
    "quota": "resourcequotas", "rc": "replicationcontrollers", "rs": "replicasets", "sa": "serviceaccounts",
    "sc": "storageclasses", "sts": "statefulsets", "svc": "services",
}  # fmt: skip
"""kubectl's."""

METADATA, DELETION_TIMESTAMP, MANAGED_FIELDS = 1, 9, 17
"""Fields of every object, and of its ObjectMeta."""
MANAGER, TIME = 1, 4
"""Fields of a ManagedFieldsEntry."""


@dataclass(frozen=True)
class Name:
    """An object as people name it."""

    resource: str
    """Plural: deployments."""
    namespace: str
    """Empty for one of the whole cluster."""
    name: str
    group: str = ""
    """Of a custom resource."""

    def __str__(self) -> str:
        return "/".join(filter(None, (self.resource, self.namespace, self.name)))


def named(key: bytes) -> Name | None:
    """The object that is stored under a key; None where that is none."""
    first, *rest = key.decode(errors="replace").removeprefix(PREFIX).split("/")
    group = ""
    if first == "services" and len(rest) > 1:
        first = "services" if rest.pop(0) == "specs" else "endpoints"
    elif "." in first and len(rest) > 1:
        group, first = first, rest.pop(0)
    if not key.startswith(PREFIX.encode()) or len(rest) not in (1, 2):
        return None
    return Name(OTHER_NAMES.get(first, first), rest[0] if len(rest) == 2 else "", rest[-1], group)


def is_kind(resource: str, said: str) -> bool:
    """Whether a person means a resource by a word: deployment, Deployments, deploy, deployments.apps."""
    word = said.lower().partition(".")[0]
    return resource in (SHORT.get(word, word), f"{word}s", f"{word}es", f"{word.removesuffix('y')}ies")


def is_ending(value: bytes) -> bool:
    """Whether an object is being deleted and waits for its finalizers, as far as its value can be read."""
    try:
        if not value.startswith(PROTOBUF):
            return bool(json.loads(value)["metadata"].get("deletionTimestamp"))
        metadata = nested(nested(value.removeprefix(PROTOBUF), 2), METADATA)
        return DELETION_TIMESTAMP in dict(fields(metadata))
    except (ValueError, KeyError, TypeError, AttributeError):
        return False


def manager(value: bytes) -> str:
    """The program that changed an object last, as the API server keeps it: kubectl-create; empty where it does not."""
    try:
        if value.startswith(PROTOBUF):
            metadata = nested(nested(value.removeprefix(PROTOBUF), 2), METADATA)
            entries = [one for number, one in fields(metadata) if number == MANAGED_FIELDS and isinstance(one, bytes)]
            said = [(dict(fields(nested(entry, TIME))).get(1, 0), nested(entry, MANAGER).decode()) for entry in entries]
        else:
            entries = json.loads(value)["metadata"]["managedFields"]
            said = [(entry.get("time", ""), entry["manager"]) for entry in entries]
        return str(max(said)[1])
    except (ValueError, KeyError, TypeError, AttributeError):
        return ""


def api_version(value: bytes) -> str:
    """Such as apps/v1; empty where the value does not say it, as an encrypted one."""
    try:
        if not value.startswith(PROTOBUF):
            return str(json.loads(value)["apiVersion"])
        return nested(nested(value.removeprefix(PROTOBUF), 1), 1).decode()
    except (ValueError, KeyError, TypeError):
        return ""


def nested(message: bytes, number: int) -> bytes:
    """A field that is a message or a text."""
    found = dict(fields(message)).get(number, b"")
    return found if isinstance(found, bytes) else b""
