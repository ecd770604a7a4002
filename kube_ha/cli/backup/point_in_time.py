"""Builds the snapshot for a point-in-time restore by replaying recorded etcd changes onto an earlier snapshot."""

import hashlib
import time
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from itertools import takewhile
from pathlib import Path

from kube_ha.cli.backup.restore_source import Source, etcd_minor_version
from kube_ha.node.backup.change_store import BrokenSegmentError, ChangeStore
from kube_ha.node.backup.changes import Change, Segment, following
from kube_ha.node.backup.replay import ReplayError, Tools, replay
from kube_ha.node.backup.snapshot_file import TookTooLongError
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.backup.throwaway import ThrowawayError
from kube_ha.node.base.files import sha256_of
from kube_ha.operations.base.kubectl import install_missing
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.cache import MissingToolError, binary
from kube_ha.toolchain.progress import step
from kube_ha.toolchain.tools import versions


def replay_changes(storage: ClusterStorage, source: Source, at: float | None, folder: Path) -> Source:
    """Replay recorded etcd changes onto a snapshot, and return the resulting snapshot to restore.

    Args:
        source: An earlier snapshot. Its data is used unchanged if there is nothing to replay.
        at: Unix time at which the replay stops. With None, all recorded changes are replayed.
        folder: Directory for temporary files. It must exist until the restore has started.

    Raises:
        RefusedError: The changes cannot be replayed onto the snapshot.
    """
    store = ChangeStore(storage.store, storage.uid)
    segments = store.segments()
    later_segments = following(segments, source.revision)
    if not later_segments:
        return replace(
            source,
            details=(
                *source.details,
                f"replay    {describe_gap(segments, source.revision, at) or 'no later changes are recorded'}",
            ),
        )
    try:
        # Use the stack's etcd version, because it cannot open data that a newer etcd has written.
        with versions.use_release(versions.KUBERNETES, etcd_minor_version(storage)):
            tools = Tools(binary("etcd"), binary("etcdutl"))
    except MissingToolError as error:
        return replace(
            source,
            details=(
                *source.details,
                "replay    skipped. Replaying the changes made after the snapshot needs the etcd binaries on"
                f" this workstation: {error}",
            ),
        )
    last = ReplayPosition(source.revision, source.time or 0)
    changes = last.track(
        takewhile(lambda change: at is None or change.time <= at, store.read(later_segments, source.revision))
    )
    result = folder / f"{source.revision}.db"
    try:
        with step("replaying the changes recorded after the snapshot"):
            replay(tools, download_snapshot(storage, source, folder), source.revision, changes, result)
    except (ReplayError, ThrowawayError, TookTooLongError, OSError) as error:
        raise RefusedError(f"{error}. To restore a snapshot without replaying changes, use --snapshot NAME") from None
    if last.revision == source.revision:
        return replace(
            source,
            details=(
                *source.details,
                f"replay    {last.damage or 'there are no changes between the snapshot and the requested time'}",
            ),
        )
    digest = sha256_of(result)
    replay_line = f"replay    all changes until {format_time(last.time)}, revision {last.revision}"
    gap = last.damage or (describe_gap(segments, last.revision, at) if last.revision == later_segments[-1].last else "")
    return replace(
        source, key=SnapshotKeys(storage.uid).brought(digest), sha256=digest, revision=last.revision, time=last.time,
        file=result, survivor=None, details=(*source.details, replay_line + (f"; {gap}" if gap else "")),
    )  # fmt: skip


def install_etcd(storage: ClusterStorage) -> None:
    """Install the cluster's etcd release if it is missing. A workstation for cloud stacks has none at first."""
    with versions.use_release(versions.KUBERNETES, etcd_minor_version(storage)):
        install_missing("etcd")


class ReplayPosition:
    def __init__(self, revision: int, time: float) -> None:
        self.revision, self.time = revision, time
        self.damage = ""
        """Error message if a damaged file of recorded etcd changes ended the replay early. Otherwise empty."""

    def track(self, changes: Iterator[Change]) -> Iterator[Change]:
        """Yield each etcd change, and remember the revision and time of the last one.

        If a file of recorded changes is damaged, stop and store the error message in `damage`.
        """
        try:
            for change in changes:
                self.revision, self.time = change.revision, change.time
                yield change
        except BrokenSegmentError as error:
            self.damage = f"{error}, so later changes cannot be replayed"


def describe_gap(segments: list[Segment], revision: int, at: float | None) -> str:
    """Return a warning if the log of etcd changes has a gap after `revision` and before the Unix time `at`.

    Return an empty string if there is no gap.
    """
    beyond = [
        segment.first for segment in segments if segment.first > revision + 1 and segment.time <= (at or time.time())
    ]
    return (
        f"etcd revisions {revision + 1} to {min(beyond) - 1} were not recorded, so later changes cannot be replayed"
        if beyond
        else ""
    )


def download_snapshot(storage: ClusterStorage, source: Source, folder: Path) -> Path:
    """Return a verified copy of the snapshot. Each snapshot is downloaded to a folder only once."""
    if source.file is not None:
        return source.file
    if (file := folder / f"snapshot-{hashlib.sha256(source.key.encode()).hexdigest()[:8]}.db").exists():
        return file
    storage.store.download(source.key, str(unverified := file.with_suffix(".new")))
    if (digest := sha256_of(unverified)) != source.sha256:
        raise RefusedError(
            f"{source.key} is damaged: its sha256 ({digest}) differs from the recorded value. Choose another"
            " snapshot with --snapshot"
        )
    return unverified.rename(file)


def format_time(moment: float) -> str:
    return f"{datetime.fromtimestamp(moment).astimezone():%F %T}"
