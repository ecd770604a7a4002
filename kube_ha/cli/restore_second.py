"""The source of a restore to any second: the snapshot before that second, and the writes after it."""

import time
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from itertools import takewhile
from pathlib import Path

from kube_ha.cli.object_store import Memory
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.restore_source import Source, etcd_of
from kube_ha.node.agent.backup.change_store import BrokenSegmentError, ChangeStore
from kube_ha.node.agent.backup.replay import ReplayError, Tools, replay
from kube_ha.node.agent.backup.snapshot_file import TookTooLongError
from kube_ha.node.agent.backup.throwaway import ThrowawayError
from kube_ha.node.agent.base.files import sha256_of
from kube_ha.node.etcd.changes import Change, Segment, following
from kube_ha.node.etcd.snapshots import SnapshotKeys
from kube_ha.toolchain import versions
from kube_ha.toolchain.cache import MissingToolError, binary
from kube_ha.toolchain.progress import step


def advanced(known: Memory, source: Source, at: float | None, folder: Path) -> Source:
    """The snapshot that there would have been at a Unix time, or at the last second that is known.

    Args:
        known: the cluster's object store.
        source: a snapshot from before that; what comes back where nothing was kept since.
        at: the time; None: now.
        folder: where files may stay until the restore was ordered.

    Raises:
        RefusedError: what was kept does not fit the snapshot.
    """
    store = ChangeStore(known.store, known.uid)
    segments = store.segments()
    ahead = following(segments, source.revision)
    if not ahead:
        return replace(source, told=(*source.told, f"then      {missing(segments, source.revision, at) or 'nothing'}"))
    try:
        # The stack's etcd does not open the data of a newer one.
        with versions.of(versions.KUBERNETES, etcd_of(known)):
            tools = Tools(binary("etcd"), binary("etcdutl"))
    except MissingToolError as error:
        return replace(source, told=(*source.told, f"then      left out, as it takes etcd on this machine: {error}"))
    last = Last(source.revision, source.time or 0)
    changes = last.of(takewhile(lambda one: at is None or one.time <= at, store.read(ahead, source.revision)))
    result = folder / f"{source.revision}.db"
    try:
        with step("replaying what was written since the snapshot"):
            replay(tools, fetched(known, source, folder), source.revision, changes, result)
    except (ReplayError, ThrowawayError, TookTooLongError, OSError) as error:
        raise RefusedError(f"{error}. SNAPSHOT=name restores a snapshot alone") from None
    if last.revision == source.revision:
        return replace(source, told=(*source.told, f"then      {last.damage or 'nothing until then'}"))
    digest = sha256_of(result)
    then = f"then      all until {clock(last.time)}, revision {last.revision}"
    gap = last.damage or (missing(segments, last.revision, at) if last.revision == ahead[-1].last else "")
    return replace(
        source, key=SnapshotKeys(known.uid).brought(digest), sha256=digest, revision=last.revision, time=last.time,
        file=result, survivor=None, told=(*source.told, then + (f"; {gap}" if gap else "")),
    )  # fmt: skip


class Last:
    """The last of the changes that went by."""

    def __init__(self, revision: int, time: float) -> None:
        self.revision, self.time = revision, time
        self.damage = ""
        """Why there are no more, where that is no gap and not the end."""

    def of(self, changes: Iterator[Change]) -> Iterator[Change]:
        """The same, looked at."""
        try:
            for one in changes:
                self.revision, self.time = one.revision, one.time
                yield one
        except BrokenSegmentError as error:
            self.damage = f"{error}, and nothing can follow it"


def missing(segments: list[Segment], revision: int, at: float | None) -> str:
    """The gap between a revision and a time, in words; empty if there is none."""
    beyond = [one.first for one in segments if one.first > revision + 1 and one.time <= (at or time.time())]
    return f"revisions {revision + 1} to {min(beyond) - 1} were not kept, and nothing can follow them" if beyond else ""


def fetched(known: Memory, source: Source, folder: Path) -> Path:
    """The snapshot's file.

    Raises:
        RefusedError: it is not the one that was stored.
    """
    if source.file is not None:
        return source.file
    known.store.download(source.key, str(file := folder / "snapshot.db"))
    if (digest := sha256_of(file)) != source.sha256:
        raise RefusedError(f"{source.key}: sha256 is {digest}, and not what was written: choose another, SNAPSHOT=name")
    return file


def clock(moment: float) -> str:
    """A Unix time for people, in this machine's time zone."""
    return f"{datetime.fromtimestamp(moment).astimezone():%F %T}"
