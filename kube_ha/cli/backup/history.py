"""Looks up earlier states of a cluster, using the etcd snapshots and the log of etcd changes in its bucket."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import takewhile

from kube_ha.cli.backup.stored import Name, has_kind, is_terminating, parse_key
from kube_ha.node.backup.change_store import PARALLEL_DOWNLOADS, BrokenSegmentError, ChangeStore
from kube_ha.node.backup.changes import Change, following, last_reachable_revision
from kube_ha.node.backup.snapshot_store import SnapshotStore
from kube_ha.node.backup.snapshots import Snapshot
from kube_ha.operations.base.object_store import ClusterStorage


class History:
    """A cluster's etcd snapshots and its log of etcd changes.

    Methods raise `CloudError` if the object store is unreachable.
    """

    def __init__(self, storage: ClusterStorage) -> None:
        self._store = ChangeStore(storage.store, storage.uid)
        self.segments = sorted(self._store.segments(), key=lambda segment: (segment.first, segment.last))
        self.snapshots = SnapshotStore(storage.store, storage.uid).catalogue().snapshots

    def since(self, moment: float) -> Iterator[Change]:
        """Yield each recorded etcd change that was made at or after the Unix time `moment`, without duplicates."""
        return (
            entry
            for entry in self._store.read(entry for entry in self.segments if entry.time >= moment)
            if entry.time >= moment
        )

    def backwards(self) -> Iterator[Change]:
        oldest_seen = float("inf")
        for end in range(len(self.segments), 0, -PARALLEL_DOWNLOADS):
            batch = self.segments[max(end - PARALLEL_DOWNLOADS, 0) : end]
            changes: list[Change] = []
            # Within this batch, changes after a damaged segment are skipped.
            with suppress(BrokenSegmentError):
                changes.extend(change for change in self._store.read(batch) if change.revision < oldest_seen)
            yield from reversed(changes)
            oldest_seen = min(oldest_seen, batch[0].first)

    def base_snapshot(self, revision: int) -> Snapshot | None:
        """Return the newest snapshot from which etcd's data at `revision` can be rebuilt.

        Rebuilding replays the recorded etcd changes onto the snapshot. Return None if no snapshot is suitable, for
        example because the log of changes has a gap.
        """
        candidates = [snapshot for snapshot in self.snapshots if snapshot.revision <= revision]
        newest = max(candidates, key=lambda snapshot: (snapshot.revision, snapshot.time), default=None)
        return newest if newest and last_reachable_revision(self.segments, newest.revision) >= revision else None

    def revision_at(self, snapshot: Snapshot, moment: float) -> int:
        """Return the etcd revision that was current at the Unix time `moment`.

        `snapshot` must be older than `moment`. The search reads the changes that were recorded after that snapshot.
        """
        changes = self._store.read(following(self.segments, snapshot.revision), snapshot.revision)
        revision = snapshot.revision
        with suppress(BrokenSegmentError):
            for change in takewhile(lambda change: change.time <= moment, changes):
                revision = change.revision
        return revision


def find_deletion(changes: Iterable[Change], namespace: str, kind_and_name: str) -> Change | None:
    """Find the most recent deletion of a Kubernetes object or namespace. Return its first etcd change, or None.

    For an encrypted object, the result is the removal of its key, even if a finalizer had delayed that.

    Args:
        changes: Recorded etcd changes, newest first.
        namespace: The object's namespace, or the deleted namespace.
        kind_and_name: The object as kind/name. Empty to look for the namespace itself.
    """
    first_change = None
    for change in changes:
        if not matches_object(parse_key(change.key), namespace, kind_and_name):
            continue
        if is_terminating(change.value) or (change.deleted and first_change is None):
            first_change = change
        elif first_change is not None:
            return first_change
    return first_change


def recent_changes(changes: Iterable[Change], namespace: str, kind_and_name: str) -> list[Change]:
    """Return one object's changes, newest first, back to the last change before its most recent deletion."""
    recent: list[Change] = []
    is_deletion_seen = False
    for change in changes:
        if matches_object(parse_key(change.key), namespace, kind_and_name):
            recent.append(change)
            if change.deleted or is_terminating(change.value):
                is_deletion_seen = True
            elif is_deletion_seen:
                break
    return recent


def matches_object(object_name: Name | None, namespace: str, kind_and_name: str) -> bool:
    if object_name is None:
        return False
    if not kind_and_name:
        return (object_name.resource, object_name.group, object_name.name) == ("namespaces", "", namespace)
    kind, _, name = kind_and_name.partition("/")
    return (
        object_name.name == name
        and object_name.namespace in ("", namespace or "default")
        and has_kind(object_name, kind)
    )
