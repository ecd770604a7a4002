"""Parse Kubernetes objects in their etcd storage format, without an API server."""

import json
import re
from contextlib import suppress
from dataclasses import dataclass
from functools import reduce
from typing import Final

from kube_ha.node.etcd.client.protobuf import fields

PREFIX: Final = "/registry/"
PROTOBUF: Final = b"k8s\0"
"""First bytes of a Kubernetes object that etcd stores as protobuf. Custom resources are stored as JSON instead."""

ENCRYPTED: Final = b"k8s:enc:"
"""First bytes of a value that is encrypted at rest. Only an API server can read it."""

LEGACY_NAMES: Final = {"minions": "nodes", "ingress": "ingresses", "controllers": "replicationcontrollers"}
"""Maps each legacy resource name that etcd keys still use to the current name."""

SHORT_NAMES: Final = {
    "crds": "customresourcedefinitions", "csr": "certificatesigningrequests", "limits": "limitranges",
    "cj": "cronjobs", "cm": "configmaps", "crd": "customresourcedefinitions", "deploy": "deployments",
    "ds": "daemonsets", "ep": "endpoints", "ev": "events", "hpa": "horizontalpodautoscalers", "ing": "ingresses",
    "netpol": "networkpolicies", "no": "nodes", "ns": "namespaces", "pc": "priorityclasses",
    "pdb": "poddisruptionbudgets", "po": "pods", "pv": "persistentvolumes", "pvc": "persistentvolumeclaims",
    "quota": "resourcequotas", "rc": "replicationcontrollers", "rs": "replicasets", "sa": "serviceaccounts",
    "sc": "storageclasses", "sts": "statefulsets", "svc": "services",
}  # fmt: skip

METADATA, DELETION_TIMESTAMP, MANAGED_FIELDS = 1, 9, 17
"""Protobuf field numbers of an object's `metadata`, and of `deletionTimestamp` and `managedFields` inside it."""
MANAGER, TIME = 1, 4
"""Protobuf field numbers of `manager` and `time` in a ManagedFieldsEntry."""


@dataclass(frozen=True)
class Name:
    resource: str
    """Plural resource name, such as `deployments`."""
    namespace: str
    """Namespace. Empty for a cluster-scoped object."""
    name: str
    group: str = ""
    """API group of a custom resource."""

    def __str__(self) -> str:
        return "/".join(filter(None, (self.resource, self.namespace, self.name)))


def parse_key(key: bytes) -> Name | None:
    """Return the name of the object stored under an etcd key, or None if the key is not an object's key."""
    first, *rest = key.decode(errors="replace").removeprefix(PREFIX).split("/")
    group = ""
    if first == "services" and len(rest) > 1:
        first = "services" if rest.pop(0) == "specs" else "endpoints"
    elif "." in first and len(rest) > 1:
        group, first = first, rest.pop(0)
    if not key.startswith(PREFIX.encode()) or len(rest) not in (1, 2):
        return None
    return Name(LEGACY_NAMES.get(first, first), rest[0] if len(rest) == 2 else "", rest[-1], group)


def is_kind(resource: str, user_input: str) -> bool:
    """Return whether user input such as deployment, Deployments, deploy or deployments.apps refers to `resource`."""
    word = user_input.lower().partition(".")[0]
    return resource in (SHORT_NAMES.get(word, word), f"{word}s", f"{word}es", f"{word.removesuffix('y')}ies")


def has_kind(name: Name, user_input: str) -> bool:
    """Return whether user input such as `deploy` or `carts.v1.example.com` refers to the type of an object.

    As in kubectl, `service` means the built-in type, even if a custom resource has the same name.
    """
    typed_group = user_input.lower().partition(".")[2]
    if name.group and typed_group:
        # kubectl also accepts the start of a group, such as `certificates.cert-manager`.
        same_group = any(name.group.startswith(text) for text in (typed_group, re.sub(r"^v\d\w*\.", "", typed_group)))
    else:
        same_group = name.group in ("", "apiextensions.k8s.io") or name.resource not in SHORT_NAMES.values()
    return same_group and is_kind(name.resource, user_input)


def is_terminating(value: bytes) -> bool:
    """Return whether the object is being deleted and waits for finalizers. Return False if the value is unreadable."""
    try:
        if not value.startswith(PROTOBUF):
            return bool(json.loads(value)["metadata"].get("deletionTimestamp"))
        metadata = bytes_field(bytes_field(value.removeprefix(PROTOBUF), 2), METADATA)
        return DELETION_TIMESTAMP in dict(fields(metadata))
    except ValueError, KeyError, TypeError, AttributeError:
        return False


def last_manager(value: bytes) -> str:
    """Return the object's last field manager, such as kubectl-create, or an empty string if unknown."""
    try:
        if value.startswith(PROTOBUF):
            metadata = bytes_field(bytes_field(value.removeprefix(PROTOBUF), 2), METADATA)
            entries = [
                payload
                for number, payload in fields(metadata)
                if number == MANAGED_FIELDS and isinstance(payload, bytes)
            ]
            updates = [
                (dict(fields(bytes_field(entry, TIME))).get(1, 0), bytes_field(entry, MANAGER).decode())
                for entry in entries
            ]
        else:
            entries = json.loads(value)["metadata"]["managedFields"]
            updates = [(entry.get("time", ""), entry["manager"]) for entry in entries]
        return str(max(updates)[1])
    except ValueError, KeyError, TypeError, AttributeError:
        return ""


def api_version(value: bytes) -> str:
    """Return the API version, such as apps/v1, or an empty string for an encrypted or unreadable value."""
    try:
        if not value.startswith(PROTOBUF):
            return str(json.loads(value)["apiVersion"])
        return bytes_field(bytes_field(value.removeprefix(PROTOBUF), 1), 1).decode()
    except ValueError, KeyError, TypeError:
        return ""


def bytes_field(message: bytes, number: int) -> bytes:
    field_value = dict(fields(message)).get(number, b"")
    return field_value if isinstance(field_value, bytes) else b""


def text_field(value: bytes, *paths: tuple[int, ...]) -> str:
    """Return the first of several text fields that a stored object has, or "". A path lists protobuf field numbers."""
    for path in paths:
        with suppress(ValueError):
            if part := reduce(bytes_field, path, value.removeprefix(PROTOBUF)):
                return part.decode()
    return ""
