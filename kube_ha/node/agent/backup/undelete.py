"""Recovers deleted objects while the cluster keeps running.

The step opens an earlier state in a temporary control plane and recreates the objects that are now missing. It also
handles requests for an object's history.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from kube_ha.node.agent.backup import deleted
from kube_ha.node.agent.backup.restore_drill import LOCK_SECONDS, ROUND_SECONDS, kit
from kube_ha.node.agent.backup.snapshot_file import DamagedError
from kube_ha.node.agent.backup.state import state
from kube_ha.node.agent.backup.take_snapshot import store
from kube_ha.node.agent.backup.throwaway import opened
from kube_ha.node.agent.backup.versions import versions
from kube_ha.node.agent.base import requests
from kube_ha.node.agent.base.background import Looking
from kube_ha.node.agent.base.kubectl import local
from kube_ha.node.agent.step import Context, NotYetError
from kube_ha.node.etcd.lock import ClusterLock, LockedError
from kube_ha.node.etcd.snapshots import Request, RequestKind, Response
from kube_ha.node.kubernetes import revival
from kube_ha.node.kubernetes.revival import Revival

TRIES: Final = 4
"""Maximum number of snapshots to search, newest first, for a state before the deletion."""

SHOWN: Final = 20


class Undelete(Looking):
    name = "undelete"
    pause_seconds = ROUND_SECONDS

    def __init__(self) -> None:
        super().__init__()
        self._lock: ClusterLock | None = None

    def look(self, context: Context) -> None:
        pending_kinds = [kind for kind in ANSWERS if requests.pending(context, kind) is not None]
        if not pending_kinds:
            return
        # Share the restore test's lock, because both open a snapshot. Reuse the lock object so that it can detect a
        # dead holder.
        self._lock = self._lock or ClusterLock(context.cloud, store(context).keys.drill_lock, context.machine.name)
        try:
            with self._lock.hold_while_alive(self.name, LOCK_SECONDS):
                for kind in pending_kinds:
                    if request := requests.pending(context, kind):
                        requests.answer(context, kind, answered(context, request, kind))
        except LockedError as error:
            context.log.changed(self.name, str(error))


def answered(context: Context, request: Request, kind: RequestKind = RequestKind.UNDELETE) -> Response:
    """Handle a request. Return any error in the response, because it does not indicate a problem with this machine."""
    try:
        return ANSWERS[kind](context, request)
    except Exception as error:
        return Response(id=request.id, error=" ".join(str(error).split()) or type(error).__name__)


def undelete(context: Context, request: Request) -> Response:
    """Report which objects would be recovered, or recover them if `request.carry_out` is set.

    Raises:
        NotYetError: No snapshot contains the object, or a snapshot cannot be opened on this machine.
    """
    if reason := revival.refused(request.namespace, request.object):
        raise NotYetError(reason)
    snapshot_store = store(context)
    names = [item.name for item in snapshot_store.catalogue().snapshots]
    tried = [request.snapshot] if request.snapshot else names[: -TRIES - 1 : -1]
    for name in tried:
        plan = wanted(context, name, request)
        if plan is None:
            continue
        if request.carry_out:
            failures = [f"not created: {line}" for line in deleted.write(local(context), plan)]
            report = [f"recovered {plan.counts}{', with these exceptions' if failures else ''}", *shortened(failures)]
        else:
            overwritten = [f"{revival.title(item)}: will be overwritten" for item in plan.changed]
            report = [f"would recover {plan.counts}", *shortened(overwritten)]
        report += shortened(plan.left)
        return Response(id=request.id, snapshot=name, report=tuple(report), revision=request.revision)
    target = " ".join(filter(None, (request.object, f"namespace {request.namespace}" if request.namespace else "")))
    raise NotYetError(
        f"{target}: not found in {', '.join(tried) or 'any snapshot'}. Use --at with a time before the deletion"
    )


def wanted(context: Context, name: str, request: Request) -> Revival | None:
    """Return the plan to recover the requested objects from snapshot `name`, or None if it does not contain them."""
    try:
        with (
            state(context, name, request.revision) as path,
            opened(kit(context), path, path.parent) as restored,
        ):
            old, needed = deleted.read(restored, request)
    except DamagedError:
        raise NotYetError(f"snapshot {name} is damaged. Choose another snapshot with --snapshot") from None
    if not old:
        return None
    kubectl = local(context)
    deleted.await_end(kubectl, old[0])
    live = list(deleted.counterparts(kubectl, old + needed))
    plan = revival.plan(old + needed, live, [item for item in live if revival.kind(item) == revival.VOLUME])
    return replace(plan, changed=revival.changed(old, live)) if request.overwrite else plan


def shortened(lines: Sequence[str]) -> list[str]:
    return [*lines[:SHOWN], *([f"… and {len(lines) - SHOWN} more"] if len(lines) > SHOWN else [])]


ANSWERS: Final[Mapping[RequestKind, Callable[[Context, Request], Response]]] = {
    RequestKind.UNDELETE: undelete,
    RequestKind.VERSIONS: lambda context, request: versions(context, request, kit(context)),
}
