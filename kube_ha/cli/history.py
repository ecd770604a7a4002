"""A cluster's history in its object store: the moments that people ask for."""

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
    """One cluster's. Raises `CloudError` where its store does not answer."""

    def __init__(self, known: Memory) -> None:
        self._store = ChangeStore(known.store, known.uid)
        self.segments = sorted(self._store.segments(), key=lambda one: (one.first, one.last))
        self.snapshots = SnapshotStore(known.store, known.uid).catalogue().snapshots

    def since(self, moment: float) -> Iterator[Change]:
        """The writes from a Unix time on, each once."""
        return (
            one for one in self._store.read(one for one in self.segments if one.time >= moment) if one.time >= moment
        )

    def backwards(self) -> Iterator[Change]:
        """All that is known, the latest first."""
        known = float("inf")
        for end in range(len(self.segments), 0, -TOGETHER):
            some = self.segments[max(end - TOGETHER, 0) : end]
            found: list[Change] = []
            # Writes after a damaged one of these are left out.
            with suppress(BrokenSegmentError):
                found.extend(one for one in self._store.read(some) if one.revision < known)
            yield from reversed(found)
            known = min(known, some[0].first)

    def before(self, revision: int) -> Snapshot | None:
        """The snapshot from which changes lead to a revision without a gap; None where there is none."""
        fitting = [one for one in self.snapshots if one.revision <= revision]
        newest = max(fitting, key=lambda one: (one.revision, one.time), default=None)
        return newest if newest and reached(self.segments, newest.revision) >= revision else None

    def revision_at(self, snapshot: Snapshot, moment: float) -> int:
        """The last revision by a Unix time after the snapshot before it."""
        changes = self._store.read(following(self.segments, snapshot.revision), snapshot.revision)
        revision = snapshot.revision
        with suppress(BrokenSegmentError):
            for one in takewhile(lambda one: one.time <= moment, changes):
                revision = one.revision
        return revision


def deletion(changes: Iterable[Change], namespace: str, kind_and_name: str) -> Change | None:
    """With what the last deletion of an object, or of a namespace, began; None where there was none.

    Args:
        changes: the latest first.
        namespace: the object's, or the one that was deleted.
        kind_and_name: kind/name; empty where the namespace is meant.
    """
    began = None
    for one in changes:
        if not is_meant(named(one.key), namespace, kind_and_name):
            continue
        if is_ending(one.value) or (one.deleted and began is None):
            began = one
        elif began is not None:
            return began
    return began


def is_meant(one: Name | None, namespace: str, kind_and_name: str) -> bool:
    """Whether the words name the object."""
    if one is None:
        return False
    if not kind_and_name:
        return (one.resource, one.group, one.name) == ("namespaces", "", namespace)
    kind, _, name = kind_and_name.partition("/")
    return one.name == name and one.namespace in ("", namespace or "default") and is_kind(one.resource, kind)
