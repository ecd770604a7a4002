"""The `undelete` agent step, which recovers deleted Kubernetes objects while the cluster keeps running.

It opens a snapshot with a temporary etcd and API server, and recreates the objects that are now missing. It also
handles user requests to show how an object changed over time.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Final

from kube_ha.node.agent.backup import deleted
from kube_ha.node.agent.backup.recreation import FAILED
from kube_ha.node.agent.backup.restore_drill import LOCK_SECONDS, ROUND_SECONDS, control_plane_inputs
from kube_ha.node.agent.backup.snapshot_file import DamagedError
from kube_ha.node.agent.backup.state import snapshot_at_revision
from kube_ha.node.agent.backup.take_snapshot import store
from kube_ha.node.agent.backup.throwaway import open_snapshot
from kube_ha.node.agent.backup.versions import versions
from kube_ha.node.agent.base import requests
from kube_ha.node.agent.base.background import PeriodicStep
from kube_ha.node.agent.base.kubectl import local_kubectl
from kube_ha.node.agent.step import Context, NotYetError
from kube_ha.node.etcd.lock import ClusterLock, LockedError
from kube_ha.node.etcd.snapshots import Request, RequestKind, Response
from kube_ha.node.kubernetes import object_recovery
from kube_ha.node.kubernetes.object_recovery import Revival
from kube_ha.node.kubernetes.objects import full_title

MAX_SNAPSHOTS_SEARCHED: Final = 4
"""Maximum number of snapshots, starting with the newest, in which to search for a deleted object."""

MAX_REPORT_LINES: Final = 20
"""Number of report lines that the agent writes to its own log. The user gets all lines."""


class Undelete(PeriodicStep):
    name = "undelete"
    pause_seconds = ROUND_SECONDS

    def __init__(self) -> None:
        super().__init__()
        self._lock: ClusterLock | None = None

    def look(self, context: Context) -> None:
        pending_kinds = [kind for kind in HANDLERS if requests.pending(context, kind) is not None]
        if not pending_kinds:
            return
        # Share the restore test's lock, because both open a snapshot. Reuse the lock object so that it can detect a
        # dead holder.
        self._lock = self._lock or ClusterLock(context.cloud, store(context).keys.drill_lock, context.machine.name)
        try:
            with self._lock.hold_while_alive(self.name, LOCK_SECONDS):
                for kind in pending_kinds:
                    if request := requests.pending(context, kind):
                        requests.respond(context, kind, handle_request(context, request, kind))
        except LockedError as error:
            context.log.changed(self.name, str(error))


def handle_request(context: Context, request: Request, kind: RequestKind = RequestKind.UNDELETE) -> Response:
    """Handle a user's request to recover deleted Kubernetes objects or to show an object's history.

    Errors are returned in the response and never raised. A failed request does not mean that this machine is unhealthy.
    """
    try:
        return HANDLERS[kind](context, request)
    except Exception as error:
        return Response(id=request.id, error=" ".join(str(error).split()) or type(error).__name__)


def undelete(context: Context, request: Request) -> Response:
    """Recover deleted Kubernetes objects from a snapshot, and return a report.

    If `request.carry_out` is false, this is a dry run.

    Raises:
        NotYetError: No snapshot contains the object, or a snapshot cannot be opened on this machine.
    """
    if reason := object_recovery.selection_error(request.namespace, request.object):
        raise NotYetError(reason)
    snapshot_store = store(context)
    names = [item.name for item in snapshot_store.catalogue().snapshots]
    tried = [request.snapshot] if request.snapshot else names[: -MAX_SNAPSHOTS_SEARCHED - 1 : -1]
    for name in tried:
        plan = plan_recovery(context, name, request)
        if plan is None:
            continue
        if request.carry_out:
            notes = list(deleted.write(local_kubectl(context), plan))
            exception = ", except for the objects listed below" * any(line.startswith(FAILED) for line in notes)
            report = [f"recovered {plan.counts}{exception}", *notes, *plan.remarks]
            context.log(Undelete.name, "; ".join(truncate_lines(report)))
        else:
            overwritten = [f"{full_title(item)}: will be overwritten" for item in plan.changed]
            report = [f"would recover {plan.counts}", *overwritten, *plan.remarks]
        return Response(id=request.id, snapshot=name, report=tuple(report), revision=request.revision)
    target = " ".join(filter(None, (request.object, f"namespace {request.namespace}" if request.namespace else "")))
    raise NotYetError(
        f"{target} was not found in {', '.join(tried) or 'any snapshot'}. Use --at with a time before the deletion"
    )


def plan_recovery(context: Context, name: str, request: Request) -> Revival | None:
    """Return the plan to recover the requested objects from snapshot `name`, or None if it does not contain them."""
    try:
        with (
            snapshot_at_revision(context, name, request.revision) as path,
            open_snapshot(control_plane_inputs(context), path, path.parent) as restored,
        ):
            old, needed = deleted.read(restored, request)
    except DamagedError:
        raise NotYetError(f"snapshot {name} is damaged. Choose another snapshot with --snapshot") from None
    return deleted.plan(local_kubectl(context), old, needed, overwrite=request.overwrite) if old else None


def truncate_lines(lines: Sequence[str]) -> list[str]:
    return [
        *lines[:MAX_REPORT_LINES],
        *([f"… and {len(lines) - MAX_REPORT_LINES} more"] if len(lines) > MAX_REPORT_LINES else []),
    ]


HANDLERS: Final[Mapping[RequestKind, Callable[[Context, Request], Response]]] = {
    RequestKind.UNDELETE: undelete,
    RequestKind.VERSIONS: lambda context, request: versions(context, request, control_plane_inputs(context)),
}
