"""Brings deleted objects back while the cluster goes on: an earlier state is opened beside it, and what is missing now
is created again. The same state tells how an object changed.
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
"""Snapshots that are opened, newest first, to find one from before the deletion."""

SHOWN: Final = 20


class Undelete(Looking):
    """When somebody asks."""

    name = "undelete"
    pause_seconds = ROUND_SECONDS

    def __init__(self) -> None:
        super().__init__()
        self._lock: ClusterLock | None = None

    def look(self, context: Context) -> None:
        asked = [kind for kind in ANSWERS if requests.pending(context, kind) is not None]
        if not asked:
            return
        # A drill's too: both open a snapshot. Always the same one, since it notices a dead holder by watching it.
        self._lock = self._lock or ClusterLock(context.cloud, store(context).keys.drill_lock, context.machine.name)
        try:
            with self._lock.hold_while_alive(self.name, LOCK_SECONDS):
                for kind in asked:
                    if request := requests.pending(context, kind):
                        requests.answer(context, kind, answered(context, request, kind))
        except LockedError as error:
            context.log.changed(self.name, str(error))


def answered(context: Context, request: Request, kind: RequestKind = RequestKind.UNDELETE) -> Response:
    """The answer to a request; what stands in its way is its asker's to know, and no fault of this machine."""
    try:
        return ANSWERS[kind](context, request)
    except Exception as error:
        return Response(id=request.id, error=" ".join(str(error).split()) or type(error).__name__)


def undelete(context: Context, request: Request) -> Response:
    """Say what would come back, or bring it back where the request says so.

    Raises:
        NotYetError: no snapshot has it, or none can be opened here.
    """
    if why := revival.refused(request.namespace, request.object):
        raise NotYetError(why)
    known = store(context)
    names = [one.name for one in known.catalogue().snapshots]
    tried = [request.snapshot] if request.snapshot else names[: -TRIES - 1 : -1]
    for name in tried:
        found = wanted(context, name, request)
        if found is None:
            continue
        if request.carry_out:
            refused = [f"not created: {line}" for line in deleted.write(local(context), found)]
            words = [f"brought back {found.counts}{', but for these' if refused else ''}", *shortened(refused)]
        else:
            overwritten = [f"{revival.title(one)}: is overwritten" for one in found.changed]
            words = [f"brings back {found.counts}", *shortened(overwritten)]
        words += shortened(found.left)
        return Response(id=request.id, snapshot=name, report=tuple(words), revision=request.revision)
    what = " ".join(filter(None, (request.object, f"namespace {request.namespace}" if request.namespace else "")))
    raise NotYetError(
        f"{what}: not in {', '.join(tried) or 'any snapshot'}; AT=<a time before the deletion> looks there"
    )


def wanted(context: Context, name: str, request: Request) -> Revival | None:
    """The requested objects that existed then and are missing now; None if none existed."""
    try:
        with (
            state(context, name, request.revision) as path,
            opened(kit(context), path, path.parent) as restored,
        ):
            old, needed = deleted.read(restored, request)
    except DamagedError:
        raise NotYetError(f"{name} is damaged; choose another one: SNAPSHOT=…") from None
    if not old:
        return None
    kubectl = local(context)
    deleted.await_end(kubectl, old[0])
    live = list(deleted.counterparts(kubectl, old + needed))
    found = revival.plan(old + needed, live, [one for one in live if revival.kind(one) == revival.VOLUME])
    return replace(found, changed=revival.changed(old, live)) if request.overwrite else found


def shortened(lines: Sequence[str]) -> list[str]:
    """As many as a person reads."""
    return [*lines[:SHOWN], *([f"… and {len(lines) - SHOWN} more"] if len(lines) > SHOWN else [])]


ANSWERS: Final[Mapping[RequestKind, Callable[[Context, Request], Response]]] = {
    RequestKind.UNDELETE: undelete,
    RequestKind.VERSIONS: lambda context, request: versions(context, request, kit(context)),
}
"""The handlers of requests about an earlier state."""
