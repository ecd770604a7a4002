"""The things outside etcd that a restore cannot bring back or remove: volumes, load balancers and Nodes.

The objects are read from etcd's stored values, so that the comparison works while the API is down.
"""

import tempfile
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from kube_ha.cli.backup.etcd_file import DatabaseError, Entry, newest_first
from kube_ha.cli.backup.history import History
from kube_ha.cli.backup.point_in_time import download_snapshot, format_time
from kube_ha.cli.backup.restore_source import Source
from kube_ha.cli.backup.stored import text_field
from kube_ha.node.backup.change_store import BrokenSegmentError, ChangeStore
from kube_ha.node.backup.changes import following
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.base.cloud import CloudError
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError

VOLUMES, BALANCERS, NODES = "volumes", "load balancers", "Nodes"
PREFIXES: Final = {
    b"/registry/persistentvolumes/": VOLUMES, b"/registry/services/specs/": BALANCERS, b"/registry/minions/": NODES,
}  # fmt: skip
CLUSTER: Final = b"/registry/namespaces/kube-system"
"""Key of an object whose UID stays the same for the whole life of a cluster."""

# Paths of protobuf field numbers, from `runtime.Unknown.raw` (k8s.io/api/core/v1/generated.proto).
UID: Final = (2, 1, 5)
CLAIM: Final = ((2, 2, 4, 2), (2, 2, 4, 3))
DISKS: Final = ((2, 2, 2, 22, 2), (2, 2, 2, 2, 1), (2, 2, 2, 20, 1), (2, 2, 2, 3, 1))
"""The volume handle of a CSI volume, the ID of an in-tree EBS volume, and the path of a local or host path volume."""
SERVICE_TYPE: Final = (2, 2, 4)
ADDRESSES: Final = ((2, 3, 1, 1, 2), (2, 3, 1, 1, 1))
PROVIDER_ID: Final = (2, 2, 3)

DELETED: Final = {
    VOLUMES: "Their data is gone unless the disk was retained. Delete each such claim and volume after the restore",
    BALANCERS: "Their Services come back and get new load balancers. Update DNS records",
    NODES: "Their Node objects come back without machines, and their pods are scheduled again",
}
CREATED: Final = {
    VOLUMES: "Their disks remain without a PersistentVolume. Copy their data or delete them",
    BALANCERS: "They remain without a Service. Delete these Services before the restore",
    NODES: "Their Node objects are removed, and the machines register again",
}


@dataclass(frozen=True)
class External:
    kind: str
    uid: str
    description: str
    disk: str = ""


@dataclass
class Inventory:
    cluster: str = ""
    items: dict[bytes, External] = field(default_factory=dict)

    def apply(self, entry: Entry) -> None:
        if entry.key == CLUSTER:
            self.cluster = text_field(entry.value, UID)
        elif item := parse(entry):
            self.items[entry.key] = item
        else:
            self.items.pop(entry.key, None)


def parse(entry: Entry) -> External | None:
    prefix = next((prefix for prefix in PREFIXES if entry.key.startswith(prefix)), None)
    if prefix is None or entry.deleted:
        return None
    kind, value, disk = PREFIXES[prefix], entry.value, ""
    if kind == VOLUMES:
        claim, disk = "/".join(filter(None, (text_field(value, path) for path in CLAIM))), text_field(value, *DISKS)
        details = [claim and f"claim {claim}", disk]
    elif kind == NODES:
        details = [text_field(value, PROVIDER_ID).rpartition("/")[2]]
    elif text_field(value, SERVICE_TYPE) == "LoadBalancer":
        details = [text_field(value, *ADDRESSES)]
    else:
        return None
    name, known = entry.key.removeprefix(prefix).decode(errors="replace"), ", ".join(filter(None, details))
    return External(kind, text_field(value, UID), f"{name} ({known})" if known else name, disk)


def read_snapshot(file: Path) -> Inventory:
    inventory, seen = Inventory(), set()
    for entry in newest_first(file):
        if entry.key.startswith((CLUSTER, *PREFIXES)) and entry.key not in seen:
            seen.add(entry.key)
            inventory.apply(entry)
    return inventory


def read_newest(
    storage: ClusterStorage, folder: Path, known: tuple[Source, Inventory] | None = None
) -> tuple[Inventory, float] | None:
    """Return the newest recorded state and its time, or None if the cluster has no snapshot yet.

    `known` is a state that was already read. It replaces the newest snapshot if it is this cluster's and not older.
    """
    history = History(storage)
    if not history.snapshots:
        return None
    snapshot = max(history.snapshots, key=lambda snapshot: snapshot.revision)
    if known and known[0].time is not None and known[0].revision >= snapshot.revision:
        inventory, moment, revision = deepcopy(known[1]), known[0].time, known[0].revision
    else:
        storage.store.download(SnapshotKeys(storage.uid).database(snapshot.name), str(file := folder / "newest.db"))
        inventory, moment, revision = read_snapshot(file), float(snapshot.time), snapshot.revision
    segments = following(history.segments, revision)
    with suppress(BrokenSegmentError):
        for change in ChangeStore(storage.store, storage.uid).read(segments, revision):
            inventory.apply(Entry(change.key, change.value, change.deleted))
            moment = change.time
    return inventory, moment


def differences(then: Inventory, now: Inventory) -> Iterator[str]:
    """Yield report lines that name what was deleted or created between the restored state and now."""
    if then.cluster == now.cluster:
        yield from describe(only_in(then.items, now.items), "deleted since then", DELETED)
        yield from describe(only_in(now.items, then.items), "created since then", CREATED)
    else:
        balancers = [item for item in then.items.values() if item.kind == BALANCERS]
        yield from describe(balancers, "of the other cluster", DELETED)
        own = [item for item in now.items.values() if item.kind != NODES]
        yield from describe(own, "of this cluster", CREATED)


def only_in(first: Mapping[bytes, External], second: Mapping[bytes, External]) -> list[External]:
    return [item for key, item in sorted(first.items()) if key not in second or second[key].uid != item.uid]


def describe(items: Iterable[External], when: str, advice: Mapping[str, str]) -> Iterator[str]:
    for kind in PREFIXES.values():
        if names := [f"            {item.description}" for item in items if item.kind == kind]:
            yield from (f"outside   {kind} {when}. {advice[kind]}:", *names)


def compare(storage: ClusterStorage, source: Source, downloads: Path | None = None) -> tuple[list[str], list[str]]:
    """Return the report lines for a restore, and the disks of the restored volumes. A failure never stops a restore.

    `downloads` is the folder in which the command keeps its copy of the snapshot.
    """
    try:
        with tempfile.TemporaryDirectory(prefix="kube-ha-restore-") as folder:
            then = read_snapshot(download_snapshot(storage, source, downloads or Path(folder)))
            newest = read_newest(storage, Path(folder), (source, then))
    except (CloudError, DatabaseError, RefusedError, OSError) as error:
        return [f"outside   cannot tell which volumes, load balancers and Nodes have changed: {error}"], []
    now, moment = newest or (Inventory(), 0)
    lines = list(differences(then, now)) or ["outside   no volume, load balancer or Node was created or deleted"]
    known = (
        f"          this is known until {format_time(moment)}" if newest else "          this stack has no backup yet"
    )
    return [*lines, known], sorted({item.disk for item in then.items.values() if item.disk})
