"""The `undelete` agent step, which recovers deleted Kubernetes objects while the cluster keeps running.

It opens a snapshot with a temporary etcd and API server, and recreates the objects that are now missing. It also
handles user requests to show how an object changed over time.
"""

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from kube_ha.node.backup.objects import deleted, object_recovery, outcome, stuck_namespace
from kube_ha.node.backup.objects.object_recovery import Revival
from kube_ha.node.backup.objects.recreation import FAILED
from kube_ha.node.backup.objects.versions import revision_before_deletion, versions
from kube_ha.node.backup.restore_drill import LOCK_SECONDS, ROUND_SECONDS, control_plane_inputs
from kube_ha.node.backup.snapshot_file import DamagedError
from kube_ha.node.backup.snapshots import Recovery, Request, RequestKind, Response
from kube_ha.node.backup.state import snapshot_at_revision
from kube_ha.node.backup.take_snapshot import store
from kube_ha.node.backup.throwaway import open_snapshot
from kube_ha.node.base import requests
from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.step import Context, NotYetError
from kube_ha.node.etcd.lock import ClusterLock, LockedError
from kube_ha.node.kubernetes.api.kubectl import local_kubectl
from kube_ha.node.kubernetes.api.objects import Object, full_title, is_terminating

MAX_SNAPSHOTS_SEARCHED: Final = 4
"""Maximum number of snapshots, starting with the newest, in which to search for a deleted object."""

MAX_REPORT_LINES: Final = 20
"""Number of report lines that the agent writes to its own log. The user gets all lines."""

RETRY_SECONDS: Final = 2.0
"""Pause before this node tries again to serve a request, and the head start of the node that served its preview."""
PREVIEW_SECONDS: Final = 300.0
"""Time for which the objects of a preview stay in memory, while the user decides."""


@dataclass(frozen=True)
class Selection:
    """The objects that were read from an earlier state. See `deleted.read`."""

    old: list[Object]
    needed: list[Object]
    notes: list[str]
    earlier_revision: int
    read_at: float = field(default_factory=time.monotonic)


_previews: dict[tuple[str, str, int, str, str], Selection] = {}
"""The last preview's objects, by request ID, snapshot, revision, namespace and object. Only one thread uses them."""


class Undelete(PeriodicStep):
    name = "undelete"
    pause_seconds = ROUND_SECONDS
    serves_requests = True

    def __init__(self) -> None:
        super().__init__()
        self._lock: ClusterLock | None = None

    def look(self, context: Context) -> None:
        if any(time.monotonic() - selection.read_at > PREVIEW_SECONDS for selection in _previews.values()):
            _previews.clear()
        while pending := {kind: request for kind in HANDLERS if (request := requests.pending(context, kind))}:
            previewed_here = {"", *(key[0] for key in _previews)}
            if any(request.preview not in previewed_here for request in pending.values()):
                time.sleep(RETRY_SECONDS)
            if self._serve(context, list(pending)):
                return
            time.sleep(RETRY_SECONDS)

    def _serve(self, context: Context, pending_kinds: Sequence[RequestKind]) -> bool:
        """Serve the requests, or return False if another node holds the lock."""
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
            return False
        return True


def handle_request(context: Context, request: Request, kind: RequestKind = RequestKind.UNDELETE) -> Response:
    """Handle a user's request to recover deleted Kubernetes objects or to show an object's history.

    Errors are returned in the response and never raised. A failed request does not mean that this machine is unhealthy.
    """
    try:
        return HANDLERS[kind](context, request)
    except Exception as error:
        return Response(id=request.id, error=" ".join(describe_error(error).split()))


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
    found = None
    for name in tried:
        if (plan := plan_recovery(context, name, request)) is not None:
            found = name, plan
            if not plan.earlier_revision:
                break
    if found:
        name, plan = found
        report = carry_out(context, plan) if request.carry_out else preview(context, plan)
        return Response(
            id=request.id,
            snapshot=name,
            report=tuple(report),
            revision=request.revision,
            earlier_revision=plan.earlier_revision,
            recovery=Recovery(
                is_empty=not (plan.objects or plan.changed or plan.unlinked),
                has_existing=bool(plan.existing),
                has_failures=any(line.startswith(outcome.FAILURES) for line in report),
            ),
        )
    target = " ".join(filter(None, (request.object, f"namespace {request.namespace}" if request.namespace else "")))
    raise NotYetError(
        f"{target} was not found in {', '.join(tried) or 'any snapshot'}. Use --at with a time before the deletion"
    )


def preview(context: Context, plan: Revival) -> list[str]:
    overwritten = [f"{full_title(item)}: will be overwritten" for item in plan.changed]
    # A repeated command has nothing left to create, and shows whether the pods have come back since.
    checked = [] if plan.objects or plan.changed else outcome.check(local_kubectl(context), plan, wait=False)
    return [f"would recover {plan.counts}", *overwritten, *plan.remarks, *checked]


def carry_out(context: Context, plan: Revival) -> list[str]:
    kubectl = local_kubectl(context)
    notes = list(deleted.write(kubectl, plan))
    checked = outcome.check(kubectl, plan, notes)
    exception = ", except for the objects listed below" * any(line.startswith(FAILED) for line in (*notes, *checked))
    report = [f"recovered {plan.counts}{exception}", *notes, *plan.remarks, *checked]
    context.log(Undelete.name, "; ".join(truncate_lines(report)))
    return report


def plan_recovery(context: Context, name: str, request: Request) -> Revival | None:
    """Return the plan to recover the requested objects from snapshot `name`, or None if it does not contain them."""
    selection = select_objects(context, name, request)
    old, needed, notes = selection.old, selection.needed, list(selection.notes)
    if not old:
        return None
    kubectl = local_kubectl(context)
    plan = deleted.plan(kubectl, old, needed, overwrite=request.overwrite)
    if plan.stuck_namespace and request.carry_out:
        stuck_namespace.finish_deletion(kubectl, plan.stuck_namespace)
        notes.append(f"Namespace {plan.stuck_namespace}: removed its finalizer, which waited for an unavailable API")
        # The namespace controller may have deleted more objects since the first plan.
        plan = deleted.plan(kubectl, old, needed, overwrite=request.overwrite)
    return replace(plan, left=[*plan.left, *notes], earlier_revision=selection.earlier_revision)


def select_objects(context: Context, name: str, request: Request) -> Selection:
    """Read the requested objects from snapshot `name`, unless the request's preview has read them on this node."""
    selected = (name, request.revision, request.namespace, request.object)
    if selection := _previews.pop((request.preview, *selected), None):
        return selection
    selection = read_state(context, name, request, merge=True)
    if selection.earlier_revision and request.revision > store(context).metadata(name).revision:
        # Only the original revisions show when the deletion began.
        selection = read_state(context, name, request, merge=False)
    # A type that could not be read gets another attempt, because its webhook may work by then.
    if selection.old and not selection.notes and not request.carry_out:
        _previews.clear()
        _previews[(request.id, *selected)] = selection
    return selection


def read_state(context: Context, name: str, request: Request, *, merge: bool) -> Selection:
    notes: list[str] = []
    try:
        with (
            snapshot_at_revision(context, name, request.revision, merge=merge) as path,
            open_snapshot(control_plane_inputs(context), path, path.parent) as restored,
        ):
            old, needed = deleted.read(restored, request, notes)
            earlier = revision_before_deletion(restored, old[0]) if old and is_terminating(old[0]) else 0
    except DamagedError:
        raise NotYetError(f"snapshot {name} is damaged. Choose another snapshot with --snapshot") from None
    return Selection(old, needed, notes, earlier)


def truncate_lines(lines: Sequence[str]) -> list[str]:
    return [
        *lines[:MAX_REPORT_LINES],
        *([f"… and {len(lines) - MAX_REPORT_LINES} more"] if len(lines) > MAX_REPORT_LINES else []),
    ]


HANDLERS: Final[Mapping[RequestKind, Callable[[Context, Request], Response]]] = {
    RequestKind.UNDELETE: undelete,
    RequestKind.VERSIONS: lambda context, request: versions(context, request, control_plane_inputs(context)),
}
