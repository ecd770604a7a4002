"""Looks up earlier states of a cluster in the snapshots and recorded changes in its object store."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import takewhile

from kube_ha.cli.object_store import Memory
from kube_ha.node.agent.backup.change_store import TOGETHER, BrokenSegmentError, ChangeStore
from kube_ha.node.agent.backup.snapshot_store import SnapshotStore
from kube_ha.node.etcd.changes import Change, following, reached
from kube_ha.node.etcd.snapshots import Snapshot
from kube_ha.node.kubernetes.stored import Name, is_ending, is_kind, named


class History:
    """A cluster's snapshots and recorded changes. Methods raise `CloudError` if the object store is unreachable."""

    def __init__(self, known: Memory) -> None:
        self._store = ChangeStore(known.store, known.uid)
        self.segments = sorted(self._store.segments(), key=lambda segment: (segment.first, segment.last))
        self.snapshots = SnapshotStore(known.store, known.uid).catalogue().snapshots

    def since(self, moment: float) -> Iterator[Change]:
        """Yield each change since a Unix time exactly once."""
        return (
            entry
            for entry in self._store.read(entry for entry in self.segments if entry.time >= moment)
            if entry.time >= moment
        )

    def backwards(self) -> Iterator[Change]:
        """Yield all recorded changes, newest first."""
        oldest_seen = float("inf")
        for end in range(len(self.segments), 0, -TOGETHER):
            batch = self.segments[max(end - TOGETHER, 0) : end]
            changes: list[Change] = []
            # Within this batch, changes after a damaged segment are skipped.
            with suppress(BrokenSegmentError):
                changes.extend(change for change in self._store.read(batch) if change.revision < oldest_seen)
            yield from reversed(changes)
            oldest_seen = min(oldest_seen, batch[0].first)

    def before(self, revision: int) -> Snapshot | None:
        """Return the newest snapshot from which the recorded changes reach `revision` without a gap, or None."""
        candidates = [snapshot for snapshot in self.snapshots if snapshot.revision <= revision]
        newest = max(candidates, key=lambda snapshot: (snapshot.revision, snapshot.time), default=None)
        return newest if newest and reached(self.segments, newest.revision) >= revision else None

    def revision_at(self, snapshot: Snapshot, moment: float) -> int:
        """Return the last revision written by Unix time `moment`, starting from an earlier snapshot."""
        changes = self._store.read(following(self.segments, snapshot.revision), snapshot.revision)
        revision = snapshot.revision
        with suppress(BrokenSegmentError):
            for change in takewhile(lambda change: change.time <= moment, changes):
                revision = change.revision
        return revision


def deletion(changes: Iterable[Change], namespace: str, kind_and_name: str) -> Change | None:
    """Return the change that started the last deletion of an object or namespace, or None if there was no deletion.

    Args:
        changes: Changes, newest first.
        namespace: The object's namespace, or the deleted namespace.
        kind_and_name: The object as kind/name. Empty to look for the namespace itself.
    """
    first_change = None
    for change in changes:
        if not is_meant(named(change.key), namespace, kind_and_name):
            continue
        if is_ending(change.value) or (change.deleted and first_change is None):
            first_change = change
        elif first_change is not None:
            return first_change
    return first_change


def is_meant(one: Name | None, namespace: str, kind_and_name: str) -> bool:
    if one is None:
        return False
    if not kind_and_name:
        return (one.resource, one.group, one.name) == ("namespaces", "", namespace)
    kind, _, name = kind_and_name.partition("/")
    return one.name == name and one.namespace in ("", namespace or "default") and is_kind(one.resource, kind)
