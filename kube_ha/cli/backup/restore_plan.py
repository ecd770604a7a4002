"""Selects and validates the snapshot for a restore, and calculates the data loss. Does no I/O."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Final

from kube_ha.node.backup.snapshots import Metadata, Snapshot
from kube_ha.node.etcd.downgrade import minor
from kube_ha.node.etcd.record import REVISIONS, Record, RestoreOrder
from kube_ha.operations.backup.restore_orders import require_no_active_restore
from kube_ha.operations.base.refused import RefusedError
from kube_ha.releases import RELEASES

__all__ = ["require_no_active_restore"]

MAX_CLOCK_SKEW_SECONDS: Final = 60.0
"""How far a snapshot's timestamp may be ahead of the workstation's clock.

A larger difference means that a clock is wrong, and the restore is refused.
"""


@dataclass(frozen=True)
class Loss:
    """The writes that a restore would lose. These are all etcd writes since the snapshot was taken."""

    revisions: int | None
    """Number of etcd revisions that the restore would discard, or None if no etcd member reported its revision."""
    seconds: float

    def __str__(self) -> str:
        span = f"written in the last {self.seconds:.0f} s"
        if self.revisions is None:
            return f"everything {span} (the number of revisions is unknown, because no etcd member is reachable)"
        return f"{self.revisions} revisions: everything {span}" if self.revisions else "nothing"


def select_snapshot(snapshots: Sequence[Snapshot], name: str | None, at: str | None, now: float) -> Snapshot:
    """Return the snapshot to restore.

    This is the snapshot called `name`, or the newest snapshot taken at or before the time `at`. If both are None, it is
    the newest snapshot.

    Raises:
        RefusedError: No snapshot matches.
    """
    if name is not None and at is not None:
        raise RefusedError("--snapshot and --at cannot be combined. Use only one of them")
    if not snapshots:
        raise RefusedError(
            "there is no snapshot to restore in the cluster's bucket. To restore a snapshot file, use `kube-ha"
            " restore --from FILE`"
        )
    if name is not None:
        for snapshot in snapshots:
            if snapshot.name == name:
                return snapshot
        newest = ", ".join(snapshot.name for snapshot in snapshots[-3:])
        raise RefusedError(f"--snapshot {name}: there is no snapshot with this name. The newest snapshots are {newest}")
    if at is None:
        return snapshots[-1]
    moment = parse_timestamp(at)
    if moment > now:
        raise RefusedError(f"--at {at}: this time is {moment - now:.0f} s in the future. Choose a time in the past")
    earlier = [snapshot for snapshot in snapshots if snapshot.time <= moment]
    if not earlier:
        raise RefusedError(
            f"--at {at}: there is no snapshot from before this time. The oldest snapshot is {snapshots[0].name}"
        )
    return earlier[-1]


def parse_timestamp(text: str) -> float:
    try:
        moment = datetime.fromisoformat(text)
    except ValueError:
        moment = None
    if moment is None or moment.tzinfo is None:
        raise RefusedError(f"--at {text}: expected a time with a time zone, such as 2026-11-22T19:15:00Z")
    return moment.timestamp()


def validate_snapshot(
    snapshot: Snapshot, metadata: Metadata, *, size: int, uids: Sequence[str], etcd: str, now: float
) -> None:
    """Check that a snapshot matches its metadata and that this stack can restore it.

    Args:
        size: Size of the stored object, in bytes.
        uids: IDs of the clusters whose snapshots are accepted.
        etcd: Version of the etcd that will read the snapshot.
        now: Current Unix time on the workstation.

    Raises:
        RefusedError: A check failed.
    """
    if metadata.uid not in uids:
        raise RefusedError(
            f"snapshot {snapshot.name} cannot be restored here, because it belongs to cluster {metadata.uid},"
            f" not to {' or '.join(uids)}. Choose another snapshot with --snapshot"
        )
    if metadata.bytes != size:
        raise RefusedError(
            f"snapshot {snapshot.name} is damaged: expected {metadata.bytes} bytes, but the stored object has"
            f" {size}. Choose another snapshot with --snapshot"
        )
    require_compatible_etcd(snapshot.name, metadata.etcd, etcd)
    if snapshot.time > now + MAX_CLOCK_SKEW_SECONDS:
        taken = datetime.fromtimestamp(snapshot.time, UTC)
        raise RefusedError(
            f"snapshot {snapshot.name} was taken at {taken:%F %T}Z, which is {snapshot.time - now:.0f} s"
            " ahead of this workstation's clock. The clock of the workstation or of the cluster is wrong."
            " Correct the clock, then try again"
        )


def require_compatible_etcd(name: str, written_by: str, etcd: str) -> None:
    if minor(written_by) > minor(etcd):
        raise RefusedError(
            f"snapshot {name} was written by etcd {written_by}, but this stack runs etcd {etcd}. Restore it"
            f" into a stack with etcd {written_by} or newer"
        )


def require_readable_kubernetes(written_by: str, running: str, alternative: str = "") -> None:
    """Refuse a snapshot whose objects the cluster may be unable to read. An empty version means that it is unknown.

    Kubernetes only promises that adjacent minor versions can read each other's stored objects.
    """
    written_by = written_by.removeprefix("v")
    if not written_by or not running or abs(minor(written_by)[1] - minor(running)[1]) <= 1:
        return
    number = minor(written_by)[1]
    fitting = [release.kubernetes for release in RELEASES if abs(minor(release.kubernetes)[1] - number) <= 1]
    if fitting:
        best = min(fitting, key=lambda version: abs(minor(version)[1] - number))
        advice = f"Restore it into a stack with `kube-ha:kubernetesVersion: {best}`"
    elif number > minor(running)[1]:
        advice = f"Use a newer kube-ha that installs Kubernetes 1.{number}"
    else:
        oldest = minor(RELEASES[-1].kubernetes)[1]
        advice = f"Upgrade the old cluster to Kubernetes 1.{oldest - 1} or 1.{oldest}, and take a new snapshot"
    raise RefusedError(
        f"the snapshot was written by Kubernetes {written_by}, but this stack runs {running}, which may be unable to"
        f" read its objects. Nothing was changed. {advice}{alternative}"
    )


def loss(
    revision: int, taken: float, newest: int | None, now: float, previous_order: RestoreOrder | None = None
) -> Loss:
    """Return the writes that would be lost if a snapshot were restored now.

    Args:
        revision: The snapshot's etcd revision.
        taken: Unix time at which the snapshot was taken.
        newest: Highest revision of any etcd member, or None if no member is reachable.
        previous_order: The request of the most recent earlier restore, if any.
    """
    return Loss(None if newest is None else lost_revisions(revision, newest, previous_order), max(now - taken, 0.0))


def lost_revisions(revision: int, newest: int, previous_order: RestoreOrder | None) -> int:
    """Count the etcd revisions written between a snapshot's `revision` and the `newest` revision.

    Each restore makes the revision number jump ahead (see `revision_bump`). The skipped numbers are not counted.
    """
    if previous_order is None or newest < previous_order.begins_at or revision >= previous_order.begins_at:
        return max(newest - revision, 0)
    # The snapshot is older than the last restore, so count the writes on both sides of that restore's bump.
    began_with = previous_order.begins_at - previous_order.bump
    return newest - previous_order.begins_at + max(began_with - revision, 0) % REVISIONS


def revision_bump(revision: int, order: RestoreOrder | None) -> int:
    """Return how much a restore adds to the snapshot's etcd revision.

    The increase ensures that no revision number is used twice. Otherwise, a client that resumes a watch would miss
    events.

    `order` is the previous restore request, if any. A second restore of the same snapshot must add more than the first.
    """
    return max(order.begins_at - revision if order else 0, 0) + REVISIONS


def next_generation(record: Record, order: RestoreOrder | None, now: float) -> int:
    """Return the number (generation) for the new etcd cluster that a restore creates.

    Each restore needs a higher number than any machine has seen. Normally the result is the highest known number plus
    one. Known numbers come from `record`, the etcd membership record in the bucket, and from `order`, the previous
    restore request.

    If the membership record was lost and recreated, an unreachable machine may know a higher number. The result is then
    based on the Unix time, which exceeds all earlier numbers.
    """
    return max(record.generation, order.generation if order else 0, 0 if record.begun else int(now)) + 1
