"""Takes one snapshot: saves it from a member, verifies it, and uploads it with its metadata."""

import mmap
import shutil
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from kube_ha.node.backup.snapshot_file import DamagedError, TookTooLongError, append_checksum, inspect, timeout_for_size
from kube_ha.node.backup.snapshot_store import BrokenSnapshotError, SnapshotStore, add
from kube_ha.node.backup.snapshots import Metadata, Reason, Snapshot
from kube_ha.node.backup.snapshots import retention_seconds as life_seconds
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.step import Context, NotYetError, StepError
from kube_ha.node.etcd import health
from kube_ha.node.etcd.client.etcdctl import Etcdctl, EtcdctlError
from kube_ha.node.etcd.defragmentation import database_size
from kube_ha.node.etcd.etcd import Files, client_url
from kube_ha.node.etcd.health import Level
from kube_ha.node.etcd.lock import ClusterLock, LockedError, LockLostError
from kube_ha.node.etcd.record import Keys, Record

PURPOSE: Final = "snapshot"
FRESH_SECONDS: Final = 600.0
"""Age in seconds below which a snapshot counts as recent.

The agent takes a snapshot before an etcd membership change, unless a recent one exists. Otherwise, each retry of the
change would add a snapshot.
"""

MAX_BYTES_BEFORE_CHANGE: Final = 1024**3
"""Largest etcd database for which a snapshot is taken before a membership change.

A snapshot of this size takes about ten seconds. A larger one would delay the change too long.
"""

RESERVE_BYTES: Final = 512 * 1024**2
"""Disk space that must stay free after a snapshot is saved."""


def store(context: Context) -> SnapshotStore:
    return SnapshotStore(context.cloud, context.machine.uid)


def etcdctl(context: Context) -> Etcdctl:
    """Return an etcdctl client that uses this machine's certificate. It works even if the local member is stopped."""
    files = Files(context.paths.etcd_configuration)
    return Etcdctl(
        context.paths.binaries / "etcdctl", files.authority("client"), files.certificate("client"), files.key("client")
    )


def snapshot_lock(context: Context) -> ClusterLock:
    """Return the lock that a machine holds while it takes an etcd snapshot.

    Membership changes use a different lock, because a membership change may have to wait for a snapshot.
    """
    return ClusterLock(context.cloud, store(context).keys.lock, context.machine.name)


def lock_seconds(address: str) -> float:
    """Return how long to hold the snapshot lock, based on the database size of the etcd member at `address`.

    The time is enough for one phase of a snapshot: saving, verifying or uploading.
    """
    return timeout_for_size(database_size(address).file_bytes)


def is_serving(address: str) -> bool:
    """Return whether the etcd member at `address` is part of a quorum. Ignore a NOSPACE alarm, since snapshots still
    work.
    """
    return health.reaches(address, Level.INTACT)


def take(context: Context, lock: ClusterLock, address: str, reason: Reason) -> Snapshot:
    """Snapshot the member at `address` and return the stored snapshot. The caller must hold the snapshot lock.

    Raises:
        StepError, EtcdctlError, DamagedError, TookTooLongError, BrokenSnapshotError, CloudError: No snapshot was
            stored.
        LockLostError: Another machine took the lock.
    """
    started = time.monotonic()
    size = database_size(address).file_bytes
    with scratch_directory(context, size) as folder:
        path = folder / "snapshot.db"
        etcdctl(context).save_snapshot(client_url(address), path, timeout_for_size(size))
        snapshot = verify_and_upload(context, lock, path, reason)
    context.metrics.set("snapshot_seconds", time.monotonic() - started)
    return snapshot


def take_from_disk(context: Context, lock: ClusterLock, database: Path) -> Snapshot:
    """Take a snapshot by copying an etcd member's database file, and return the stored snapshot.

    This works even if the member serves no requests, as after a restart without quorum. If the bucket's newest snapshot
    already has this data, return that snapshot instead.

    Raises:
        NotYetError: etcd wrote to the database during the copy.
    """
    with scratch_directory(context, database.stat().st_size) as folder:
        path, meta_pages = folder / "snapshot.db", _meta_pages(database)
        shutil.copyfile(database, path)
        if _meta_pages(database) != meta_pages:
            raise NotYetError(
                "no snapshot was stored, because etcd wrote to its database file while the agent was copying the file"
            )
        append_checksum(path)
        return verify_and_upload(context, lock, path, Reason.SURVIVOR)


def _meta_pages(database: Path) -> bytes:
    """Return the two bbolt meta pages at the start of an etcd database file. Every write transaction changes one of
    them.
    """
    with database.open("rb") as file:
        return file.read(2 * mmap.PAGESIZE)


def verify_and_upload(context: Context, lock: ClusterLock, path: Path, reason: Reason) -> Snapshot:
    snapshot_store, plan = store(context), context.machine.snapshots
    contents = inspect(context.paths.binaries / "etcdutl", path)
    lock.confirm()
    now, existing = snapshot_store.clock(snapshot_store.keys.lock), snapshot_store.catalogue()
    if reason is Reason.SURVIVOR and existing.newest is not None and existing.newest.revision >= contents.revision:
        return existing.newest
    snapshot = Snapshot(int(now), contents.revision)
    retention_seconds = life_seconds(snapshot, existing.snapshots, plan.keep)
    metadata = Metadata(
        uid=context.machine.uid,
        generation=generation(context),
        time=now,
        revision=contents.revision,
        keys=contents.keys,
        bytes=contents.bytes,
        sha256=contents.sha256,
        etcd=contents.etcd,
        kubernetes=context.machine.kubernetes.version,
        member=context.machine.name,
        reason=reason,
        retain_until=snapshot.time + retention_seconds if plan.locked else 0,
    )
    add(context.cloud, snapshot_store.keys, metadata, snapshot, path)
    context.metrics.count("snapshots_taken_total", {"reason": reason.value})
    context.log(
        "snapshots", f"stored and verified snapshot {snapshot.name} ({contents.bytes} bytes, reason: {reason.value})"
    )
    return snapshot


def snapshot_before_change(context: Context, addresses: list[str]) -> None:
    """Take a snapshot as a precaution before an etcd membership change.

    The snapshot comes from the first member in `addresses` that has quorum. It is skipped if a recent snapshot exists
    or the database is large. Errors are only logged, because a failed snapshot must not block a repair of the cluster.
    """
    address = next((address for address in addresses if is_serving(address)), None)
    if address is None:
        return
    try:
        newest = store(context).catalogue().newest
        # As in `due`, a snapshot from the future means that this machine's clock is wrong.
        if newest is not None and abs(time.time() - newest.time) < FRESH_SECONDS:
            return
        if database_size(address).file_bytes > MAX_BYTES_BEFORE_CHANGE:
            context.log(
                "snapshots",
                "no snapshot was taken before this etcd membership change, because the database is large and"
                f" a snapshot would take too long. The newest stored snapshot is {newest and newest.name}",
            )
            return
        lock = snapshot_lock(context)
        with lock.hold(PURPOSE, lock_seconds(address)):
            take(context, lock, address, Reason.CHANGE)
    except (
        CloudError, LockedError, LockLostError, EtcdctlError, DamagedError, TookTooLongError, BrokenSnapshotError,
        StepError, OSError,
    ) as error:  # fmt: skip
        context.log("snapshots", f"could not take a snapshot before an etcd membership change: {error}")


def generation(context: Context) -> int:
    content, _ = context.cloud.get(Keys(context.machine.uid).record)
    return Record.model_validate_json(content).generation


@contextmanager
def scratch_directory(context: Context, size: float) -> Iterator[Path]:
    base = context.paths.state / "snapshots"
    base.mkdir(parents=True, exist_ok=True)
    free = shutil.disk_usage(base).free
    if free < size + RESERVE_BYTES:
        raise StepError(
            f"not enough disk space in {base}. The snapshot needs {size:.0f} bytes plus a reserve of"
            f" {RESERVE_BYTES} bytes, but only {free} bytes are free. Delete files on this disk, or use a"
            " larger disk"
        )
    with tempfile.TemporaryDirectory(dir=base) as folder:
        yield Path(folder)
