"""Takes one snapshot: saved from a member, verified, uploaded with its metadata."""

import mmap
import shutil
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from kube_ha.node.agent.backup.snapshot_file import DamagedError, TookTooLongError, inspect, patience, seal
from kube_ha.node.agent.backup.snapshot_store import BrokenSnapshotError, SnapshotStore, add
from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.agent.etcd.cluster import answers
from kube_ha.node.agent.etcd.defragmentation import size_at
from kube_ha.node.agent.etcd.etcdctl import Etcdctl, EtcdctlError
from kube_ha.node.agent.step import Context, NotYetError, StepError
from kube_ha.node.etcd.etcd import Files, client_url, metrics_url
from kube_ha.node.etcd.lock import ClusterLock, LockedError, LockLostError
from kube_ha.node.etcd.record import Keys, Record
from kube_ha.node.etcd.snapshots import Metadata, Reason, Snapshot, life_seconds

PURPOSE: Final = "snapshot"
FRESH_SECONDS: Final = 600.0
"""Before a change, a snapshot younger than this will do: what is tried again and again must not fill the store."""

CHEAP_BYTES: Final = 1024**3
"""A database up to this size is snapshotted before a change, in about ten seconds; a larger one would hold it up."""

RESERVE_BYTES: Final = 512 * 1024**2
"""Disk space that a snapshot's file must leave."""


def store(context: Context) -> SnapshotStore:
    """This cluster's snapshots."""
    return SnapshotStore(context.cloud, context.machine.uid)


def etcdctl(context: Context) -> Etcdctl:
    """With this machine's own client certificate, whether or not its member runs."""
    files = Files(context.paths.etcd_configuration)
    return Etcdctl(
        context.paths.binaries / "etcdctl", files.authority("client"), files.certificate("client"), files.key("client")
    )


def lock_of(context: Context) -> ClusterLock:
    """Held by whoever takes a snapshot. Not the cluster's lock, which may be held by a change that waits for one."""
    return ClusterLock(context.cloud, store(context).keys.lock, context.machine.name)


def lock_seconds(address: str) -> float:
    """Longer than saving, reading or uploading what the member at `address` holds: the lock is confirmed in between."""
    return patience(size_at(address).file_bytes)


def serves(address: str) -> bool:
    """Whether the member at `address` is part of a quorum. One without space for writes is, and is worth saving."""
    return answers(metrics_url(address, "/health?exclude=NOSPACE"), timeout=2)


def take(context: Context, held: ClusterLock, address: str, reason: Reason) -> Snapshot:
    """Snapshot the member at `address` while `held` is held; what is in the store now.

    Raises:
        StepError, EtcdctlError, DamagedError, TookTooLongError, BrokenSnapshotError, CloudError: nothing was added.
        LockLostError: another machine is at it.
    """
    begun = time.monotonic()
    size = size_at(address).file_bytes
    with scratch(context, size) as folder:
        path = folder / "snapshot.db"
        etcdctl(context).save_snapshot(client_url(address), path, patience(size))
        snapshot = keep(context, held, path, reason)
    context.metrics.set("snapshot_seconds", time.monotonic() - begun)
    return snapshot


def take_from_disk(context: Context, held: ClusterLock, database: Path) -> Snapshot:
    """The same of a member's own `database`, where etcd has no quorum: one that was restarted answers nobody then. The
    newest snapshot where that has as much.

    Raises:
        NotYetError: etcd writes again.
    """
    with scratch(context, database.stat().st_size) as folder:
        path, begin = folder / "snapshot.db", _begin(database)
        shutil.copyfile(database, path)
        if _begin(database) != begin:
            raise NotYetError("etcd writes again: no copy of its database can be trusted")
        seal(path)
        return keep(context, held, path, Reason.SURVIVOR)


def _begin(database: Path) -> bytes:
    """The two pages of which each transaction changes one."""
    with database.open("rb") as file:
        return file.read(2 * mmap.PAGESIZE)


def keep(context: Context, held: ClusterLock, path: Path, reason: Reason) -> Snapshot:
    """Verify a snapshot and add it to the store; raises as `take` does."""
    known, plan = store(context), context.machine.snapshots
    contents = inspect(context.paths.binaries / "etcdutl", path)
    held.confirm()
    now, others = known.clock(known.keys.lock), known.catalogue()
    if reason is Reason.SURVIVOR and others.newest is not None and others.newest.revision >= contents.revision:
        return others.newest
    snapshot = Snapshot(int(now), contents.revision)
    life = life_seconds(snapshot, others.snapshots, plan.keep)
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
        retain_until=snapshot.time + life if plan.locked else 0,
    )
    add(context.cloud, known.keys, metadata, snapshot, path)
    context.metrics.count("snapshots_taken_total", {"reason": reason.value})
    context.log("snapshots", f"{snapshot.name}: {contents.bytes} bytes, verified ({reason.value})")
    return snapshot


def before_change(context: Context, addresses: list[str]) -> None:
    """A snapshot of the first member of `addresses` that serves, where it costs little. Never raises: what is about to
    change heals the cluster, and must not wait for a store that is away.
    """
    address = next((address for address in addresses if serves(address)), None)
    if address is None:
        return
    try:
        newest = store(context).catalogue().newest
        # One from the future says that this machine's clock is wrong, as in `due`.
        if newest is not None and abs(time.time() - newest.time) < FRESH_SECONDS:
            return
        if size_at(address).file_bytes > CHEAP_BYTES:
            context.log("snapshots", f"none before this change: too large; the newest is {newest and newest.name}")
            return
        held = lock_of(context)
        with held.hold(PURPOSE, lock_seconds(address)):
            take(context, held, address, Reason.CHANGE)
    except (
        CloudError, LockedError, LockLostError, EtcdctlError, DamagedError, TookTooLongError, BrokenSnapshotError,
        StepError, OSError,
    ) as error:  # fmt: skip
        context.log("snapshots", f"none before this change: {error}")


def generation(context: Context) -> int:
    """The cluster's, from its record."""
    content, _ = context.cloud.get(Keys(context.machine.uid).record)
    return Record.model_validate_json(content).generation


@contextmanager
def scratch(context: Context, size: float) -> Iterator[Path]:
    """A folder of its own for `size` bytes, away afterwards.

    Raises:
        StepError: the disk has less than that, and a reserve.
    """
    base = context.paths.state / "snapshots"
    base.mkdir(parents=True, exist_ok=True)
    free = shutil.disk_usage(base).free
    if free < size + RESERVE_BYTES:
        raise StepError(
            f"{base}: {free} bytes are free; a snapshot takes {size:.0f} and {RESERVE_BYTES} stay in reserve"
        )
    with tempfile.TemporaryDirectory(dir=base) as folder:
        yield Path(folder)
