"""The `bucket-copy` step: copy the backups from the embedded store to the user's bucket.

The bucket has the same layout as the store. It applies the retention rules by itself, so a loss in the store does not
spread to the bucket. One control plane node copies at a time, but two would do no harm.
"""

import tempfile
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from kube_ha.node.backup import changes, sealing
from kube_ha.node.backup.cluster_inventory import DAY_SECONDS, utc_date
from kube_ha.node.backup.snapshot_store import SnapshotStore
from kube_ha.node.backup.snapshots import SnapshotKeys, stamp
from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.cloud import AccessDeniedError, NotFoundError
from kube_ha.node.base.machine import Machine
from kube_ha.node.base.step import Context
from kube_ha.node.etcd.lock import ClusterLock, LockedError
from kube_ha.node.etcd.record import Keys
from kube_ha.node.hosts.adapter import Hosts
from kube_ha.node.hosts.release import BUCKET_KEY, Bucket
from kube_ha.node.hosts.store.objects import Metadata, Objects
from kube_ha.node.kubernetes import audit

if TYPE_CHECKING:
    from kube_ha.node.hosts.s3 import S3Bucket

LOCK_KEY: Final = "hosts/copy-lock.json"
LOCK_SECONDS: Final = 30.0
RECENT_SECONDS: Final = 300.0
"""Age of the change log files that each round looks at."""
REVIEW_SECONDS: Final = 3600.0
"""Interval between comparisons of the whole store with the bucket."""
LOCK_MARGIN_SECONDS: Final = 60.0


class Copier:
    """Copies one cluster's backups to one bucket. It remembers what the bucket has, so a round lists only the store."""

    def __init__(self, store: Objects, bucket: "S3Bucket", reseal: Callable[[bytes], bytes], scratch: str) -> None:
        self._store, self._bucket, self._reseal, self._scratch = store, bucket, reseal, scratch
        self._copied: set[str] = set()
        self._copied_keys = ""
        self._reviewed = self._finished = -REVIEW_SECONDS

    def round(self, machine: Machine, keep_lock: Callable[[], object] = lambda: None) -> None:
        """Copy what is new. Raises `CloudError`."""
        try:
            self._copy_recovery_keys(SnapshotKeys(machine.uid))
        except AccessDeniedError:
            # During a key rotation, an updated host uses a wrapping key that this host does not have yet.
            self._copy_backups(machine, keep_lock)
            raise
        self._copy_backups(machine, keep_lock)

    def _copy_backups(self, machine: Machine, keep_lock: Callable[[], object]) -> None:
        uid, now, started = machine.uid, self._store.files.time(), time.monotonic()
        keys, change_log = SnapshotKeys(uid), changes.ChangeKeys(uid).prefix
        review = started - self._reviewed >= REVIEW_SECONDS or started - self._finished > RECENT_SECONDS / 2
        if review:
            self._copied = {entry.key for entry in self._bucket.list(f"clusters/{uid}/")}
        snapshots = [entry for entry in self._store.scan(keys.prefix) if not entry[0].endswith("lock.json")]
        # In reverse order, the newest snapshot comes first, and snapshot.db comes before metadata.json, which marks a
        # snapshot as complete.
        self._copy(reversed(snapshots), now, keep_lock)
        for prefix, recent in (
            (change_log, stamp(int(now - RECENT_SECONDS))),
            (keys.inventories, utc_date(now)),
            (Keys(uid).audit, utc_date(now)),
        ):
            self._copy(list(self._store.scan(prefix, "" if review else prefix + recent)), now, keep_lock)
        if review:
            self._expire(machine, now)
            self._reviewed = started
        self._finished = started

    def _copy(self, entries: Iterable[tuple[str, Metadata]], now: float, keep_lock: Callable[[], object]) -> None:
        for key, metadata in entries:
            if key not in self._copied:
                keep_lock()
                with suppress(NotFoundError), tempfile.NamedTemporaryFile(dir=self._scratch) as file:
                    self._store.download(key, file.name)
                    self._bucket.upload(key, file.name, retain_until=future_lock(metadata, now))
                    self._copied.add(key)

    def _copy_recovery_keys(self, keys: SnapshotKeys) -> None:
        """Copy the newest recovery keys, encrypted with the passphrase instead of a key that only the cluster has."""
        key, metadata = max(self._store.scan(keys.recovery), key=lambda entry: entry[1].modified, default=("", None))
        if metadata and key != self._copied_keys:
            sealed = self._reseal(self._store.get(key)[0])
            self._bucket.put(key, sealed, retain_until=future_lock(metadata, self._store.files.time()))
            self._copied_keys = key

    def _expire(self, machine: Machine, now: float) -> None:
        SnapshotStore(self._bucket, machine.uid).prune(machine.snapshots, now)
        oldest = {
            changes.ChangeKeys(machine.uid).prefix: stamp(int(now - changes.retention_seconds(machine.snapshots))),
            Keys(machine.uid).audit: utc_date(now - audit.MAX_AGE_DAYS * DAY_SECONDS),
        }
        for prefix, name in oldest.items():
            for key in [key for key in self._copied if prefix <= key < prefix + name]:
                with suppress(AccessDeniedError):
                    self._bucket.delete(key)


def future_lock(metadata: Metadata, now: float) -> float | None:
    """Return the end of an object's lock, or None if it is about to end. S3 rejects a time in the past."""
    return metadata.retain_until if metadata.retain_until > now + LOCK_MARGIN_SECONDS else None


class BucketCopy(PeriodicStep):
    name = "bucket-copy"
    pause_seconds = 5.0

    def __init__(self) -> None:
        super().__init__()
        self._lock: ClusterLock | None = None
        self._copier: tuple[bytes, Copier] | None = None

    def look(self, context: Context) -> None:
        cloud = context.cloud
        assert isinstance(cloud, Hosts)  # noqa: S101 - only hosts have this step
        try:
            sealed = cloud.get(BUCKET_KEY)[0]
        except NotFoundError:
            return
        lock = self._lock = self._lock or ClusterLock(cloud, LOCK_KEY, context.machine.name)
        try:
            # The lock is never released, so that the same node keeps copying.
            lock.acquire("copy backups", LOCK_SECONDS)
        except LockedError:
            self._copier = None
            return
        if self._copier is None or self._copier[0] != sealed:
            from kube_ha.node.hosts.s3 import S3Bucket  # noqa: PLC0415 - the SDK needs 50 MiB of memory

            settings = Bucket.model_validate_json(cloud.unwrap(sealed))

            def reseal(wrapped: bytes) -> bytes:
                return sealing.seal(cloud.unwrap(wrapped), settings.passphrase)

            self._copier = sealed, Copier(cloud.store, S3Bucket(settings), reseal, str(context.paths.state))
        self._copier[1].round(context.machine, lock.confirm)
        context.metrics.set("bucket_copy_timestamp_seconds", time.time())
