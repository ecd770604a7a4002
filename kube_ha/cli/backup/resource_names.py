"""Look up the short and singular names of custom resources in a cluster's backups, which need no API server."""

import json
import tempfile
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from kube_ha.cli.backup.etcd_file import DatabaseError, newest_first
from kube_ha.cli.backup.history import History
from kube_ha.cli.backup.stored import SHORT_NAMES, is_kind
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.kubernetes.api.objects import is_named
from kube_ha.operations.base.object_store import ClusterStorage

DEFINITIONS: Final = b"/registry/apiextensions.k8s.io/customresourcedefinitions/"
BUILT_IN: Final = frozenset(
    {*SHORT_NAMES.values(), "secrets", "jobs", "roles", "rolebindings", "clusterroles", "clusterrolebindings"}
)
"""Common built-in resource types, for which no snapshot is downloaded."""


def resolve(storage: ClusterStorage, history: History, kind: str) -> str:
    """Return the full name of the custom resource that the user calls `kind`, or "" if there is none.

    For example, `cert` gives `certificates.cert-manager.io`.
    """
    if not kind or any(is_kind(resource, kind) for resource in BUILT_IN):
        return ""
    if name := find(kind, (change.value for change in history.backwards() if change.key.startswith(DEFINITIONS))):
        return name
    if not history.snapshots:
        return ""
    with tempfile.TemporaryDirectory(prefix="kube-ha-") as folder, suppress(DatabaseError):
        file = Path(folder) / "snapshot.db"
        storage.store.download(SnapshotKeys(storage.uid).database(history.snapshots[-1].name), str(file))
        return find(kind, (entry.value for entry in newest_first(file) if entry.key.startswith(DEFINITIONS)))
    return ""


def find(kind: str, definitions: Iterable[bytes]) -> str:
    """Return the name of the first stored CustomResourceDefinition that has the name `kind`, or ""."""
    for value in definitions:
        # A deletion has no value.
        with suppress(ValueError, KeyError):
            if is_named(crd := json.loads(value), kind):
                return f"{crd['spec']['names']['plural']}.{crd['spec']['group']}"
    return ""
