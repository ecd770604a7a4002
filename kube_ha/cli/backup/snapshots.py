"""`kube-ha snapshot`, `kube-ha snapshots` and `kube-ha verify-snapshot`: take, list and test etcd snapshots."""

import time
from typing import Any

from rich.table import Column

from kube_ha.node.backup.snapshot_store import BrokenSnapshotError, SnapshotStore
from kube_ha.node.backup.snapshots import Proof, RequestKind, Snapshot
from kube_ha.operations.backup.requests import (
    request_and_wait,
)
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.progress import console, print_json, print_table, print_text

__all__ = ["request_and_wait"]

UNITS = (("d", 86400), ("h", 3600), ("min", 60))


def take(storage: ClusterStorage) -> int:
    console.print("requesting a snapshot …")
    print(request_and_wait(storage, RequestKind.SNAPSHOT).snapshot)
    return 0


def verify(storage: ClusterStorage, name: str | None) -> int:
    """Request a test restore of a snapshot and a comparison with the live cluster. Return 1 if the test fails."""
    snapshot_store = SnapshotStore(storage.store, storage.uid)
    if name is not None:
        find_snapshot(snapshot_store, name)
    console.print(f"requesting a restore test of {name or 'the newest snapshot'} …")
    tested = str(request_and_wait(storage, RequestKind.DRILL, snapshot=name).snapshot)
    proof = snapshot_store.proof(tested)
    if proof is None:
        raise RefusedError(f"the restore test of {tested} recorded no result. Run `kube-ha verify-snapshot` again")
    print_text(
        f"{tested}: restore test {'passed' if proof.proven else 'FAILED'} in {proof.seconds:.0f} s: {proof.message}"
    )
    return 0 if proof.proven else 1


def print_snapshots(storage: ClusterStorage, *, as_json: bool = False) -> int:
    snapshot_store = SnapshotStore(storage.store, storage.uid)
    catalogue = snapshot_store.catalogue()
    if not catalogue.snapshots and not as_json:
        console.print("there are no snapshots yet. Take one with `kube-ha snapshot`")
        return 0
    now = time.time()
    numbers = (Column(name, justify="right") for name in ("age", "size", "revision"))
    proofs = {
        snapshot.name: snapshot_store.proof(snapshot.name)
        for snapshot in catalogue.snapshots
        if snapshot.name in catalogue.proofs
    }
    if as_json:
        print_json(
            [
                json_entry(snapshot_store, snapshot, catalogue.sizes[snapshot.name], proofs.get(snapshot.name))
                for snapshot in catalogue.snapshots
            ]
        )
        return 0
    rows = (
        table_row(snapshot_store, snapshot, catalogue.sizes[snapshot.name], proofs.get(snapshot.name), now)
        for snapshot in catalogue.snapshots
    )
    print_table(("name", *numbers, "reason", "locked", "restore-tested"), rows)
    return 0


def json_entry(snapshot_store: SnapshotStore, snapshot: Snapshot, size: int, proof: Proof | None) -> dict[str, Any]:
    reason, locked_until = reason_and_lock(snapshot_store, snapshot)
    return {
        "name": snapshot.name,
        "time": snapshot.time,
        "bytes": size,
        "revision": snapshot.revision,
        "reason": reason,
        "locked_until": locked_until or None,
        "restore_test": restore_test_json(proof),
    }


def restore_test_json(proof: Proof | None) -> dict[str, Any] | None:
    return {"time": proof.time, "passed": proof.proven, "message": proof.message} if proof else None


def reason_and_lock(snapshot_store: SnapshotStore, snapshot: Snapshot) -> tuple[str, float]:
    """Return why a snapshot was taken, and the Unix time until which it cannot be deleted."""
    try:
        metadata = snapshot_store.metadata(snapshot.name)
    except BrokenSnapshotError as error:
        return f"broken: {error}", 0
    return metadata.reason.value, metadata.retain_until


def table_row(
    snapshot_store: SnapshotStore, snapshot: Snapshot, size: int, proof: Proof | None, now: float
) -> tuple[str, ...]:
    reason, lock = reason_and_lock(snapshot_store, snapshot)
    locked = f"{format_duration(lock - now)} more" if lock > now else "no"
    return (
        snapshot.name,
        format_duration(now - snapshot.time),
        format_bytes(size),
        str(snapshot.revision),
        reason,
        locked,
        describe_test_result(proof, now),
    )


def describe_test_result(proof: Proof | None, now: float) -> str:
    if proof is None:
        return "not yet"
    if proof.proven:
        return f"yes, {format_duration(now - proof.time)} ago"
    return f"FAILED: {proof.message}"


def format_duration(seconds: float) -> str:
    for unit, size in UNITS:
        if seconds >= 2 * size:
            return f"{seconds // size:.0f} {unit}"
    return f"{max(seconds, 0):.0f} s"


def format_bytes(size: float) -> str:
    return f"{size / 1024**2:.1f} MiB" if size >= 1024**2 else f"{size / 1024:.0f} KiB"


def find_snapshot(snapshot_store: SnapshotStore, name: str) -> Snapshot:
    snapshots = snapshot_store.catalogue().snapshots
    for snapshot in snapshots:
        if snapshot.name == name:
            return snapshot
    newest = ", ".join(snapshot.name for snapshot in snapshots[-3:]) or "none"
    raise RefusedError(f"snapshot {name} was not found. The newest snapshots are: {newest}")
