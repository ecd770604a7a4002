"""Operators' requests to the machines through the object store, and the machines' answers."""

from collections.abc import Callable

from kube_ha.node.agent.cloud import NotFoundError
from kube_ha.node.agent.step import Context
from kube_ha.node.etcd.snapshots import Request, RequestKind, Response, SnapshotKeys


def pending(context: Context, kind: RequestKind) -> Request | None:
    """The open requests."""
    key = SnapshotKeys(context.machine.uid).request(kind)
    try:
        return Request.model_validate_json(context.cloud.get(key)[0])
    except NotFoundError:
        return None


def serve(context: Context, kind: RequestKind, request: Request, work: Callable[[], str]) -> None:
    """Do it and answer with the name of the snapshot that `work` returns, or with what it raised; then it is done.

    An exception is answered and raised again: the requester has to know, and so does the machine's status.
    """
    try:
        response = Response(id=request.id, snapshot=work())
    except Exception as error:
        response = Response(id=request.id, snapshot=request.snapshot, error=str(error) or type(error).__name__)
        raise
    finally:
        answer(context, kind, response)


def answer(context: Context, kind: RequestKind, response: Response) -> None:
    """Tell whoever asked; the request is done."""
    keys = SnapshotKeys(context.machine.uid)
    context.cloud.put(keys.response(kind), response.encode())
    context.cloud.delete(keys.request(kind))
