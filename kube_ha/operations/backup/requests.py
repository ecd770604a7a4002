"""Send a request, such as for a snapshot, to a cluster's machines through its bucket."""

import secrets
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from kube_ha.node.backup.snapshots import Request, RequestKind, Response, SnapshotKeys
from kube_ha.node.base.cloud import CloudError, ConflictError, NotFoundError
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError

POLL_SECONDS = 0.2
HAND_OVER_SECONDS = 10.0
"""Time that a machine gets to delete a request after it has responded."""
TIMEOUT_SECONDS = {
    RequestKind.SNAPSHOT: 120.0, RequestKind.DRILL: 600.0, RequestKind.UNDELETE: 1800.0, RequestKind.VERSIONS: 1800.0,
}  # fmt: skip
"""How long the CLI waits for the machines to answer each kind of backup request, such as taking a snapshot.

Machines notice a request within 3 s. The time for the work itself depends on the size of the etcd database.
"""


def request_and_wait(
    storage: ClusterStorage, kind: RequestKind, sleep: Callable[[float], None] = time.sleep, **parameters: Any
) -> Response:
    """Write a request, such as for a snapshot, to the cluster's bucket and wait until a machine responds.

    If an identical request is already pending, wait for its response instead.

    Raises:
        RefusedError: The request failed or timed out, or a different request of this kind is pending.
    """
    keys = SnapshotKeys(storage.uid)
    request = submit_or_join(storage, kind, Request(id=secrets.token_hex(8), **parameters))
    notify_machines(storage)
    waited = 0.0
    while waited < TIMEOUT_SECONDS[kind]:
        if (response := read_response(storage, keys.response(kind))) is not None and response.id == request.id:
            if response.error is not None or response.snapshot is None:
                raise RefusedError(f"{kind.value} request failed: {response.error}")
            return response
        sleep(POLL_SECONDS)
        waited += POLL_SECONDS
    raise RefusedError(
        f"no machine responded to the {kind.value} request within {TIMEOUT_SECONDS[kind]:.0f} s. The request"
        " stays queued and runs when a machine is healthy. Check `kube-ha status`"
    )


def submit_or_join(storage: ClusterStorage, kind: RequestKind, wanted: Request) -> Request:
    """Submit `wanted`, and return it or an equal pending request. Raise `RefusedError` if another one is pending."""
    keys, deadline = SnapshotKeys(storage.uid), time.monotonic() + HAND_OVER_SECONDS
    while True:
        request = submit_request(storage, keys.request(kind), wanted)
        if request == wanted.model_copy(update={"id": request.id}):
            return request
        # A machine deletes a request just after it has responded.
        response = read_response(storage, keys.response(kind))
        if response is None or response.id != request.id or time.monotonic() > deadline:
            raise RefusedError(f"another {kind.value} request is still in progress. Try again when it has finished")
        time.sleep(POLL_SECONDS)


def notify_machines(storage: ClusterStorage) -> None:
    """Make the machines look for requests and restore orders. If this fails, they find them up to 30 s later."""
    with suppress(CloudError):
        storage.store.put(SnapshotKeys(storage.uid).notice, secrets.token_hex(8).encode())


def submit_request(storage: ClusterStorage, key: str, request: Request) -> Request:
    """Write `request` to `key` in the bucket, unless a request is already there. Return the stored request."""
    while True:
        try:
            storage.store.put(key, request.encode(), if_absent=True)
            return request
        except ConflictError:
            try:
                return Request.model_validate_json(storage.store.get(key)[0])
            except NotFoundError:
                continue


def read_response(storage: ClusterStorage, key: str) -> Response | None:
    try:
        return Response.model_validate_json(storage.store.get(key)[0])
    except NotFoundError:
        return None
