"""`kube-ha snapshot`, `kube-ha snapshots` and `kube-ha verify-snapshot`: take, list and test etcd snapshots."""

import secrets
import time
from collections.abc import Callable
from typing import Any

from rich.table import Column

from kube_ha.cli.object_store import Memory
from kube_ha.cli.refused import RefusedError
from kube_ha.node.agent.backup.snapshot_store import BrokenSnapshotError, SnapshotStore
from kube_ha.node.agent.cloud import ConflictError, NotFoundError
from kube_ha.node.etcd.snapshots import Proof, Request, RequestKind, Response, Snapshot, SnapshotKeys
from kube_ha.toolchain.progress import console, print_table

POLL_SECONDS = 0.5
PATIENCE_SECONDS = {
    RequestKind.SNAPSHOT: 120.0, RequestKind.DRILL: 600.0, RequestKind.UNDELETE: 1800.0, RequestKind.VERSIONS: 1800.0,
}  # fmt: skip
"""Timeout for each kind of request. Machines poll every 10 s, and the rest of the time depends on the database size."""

UNITS = (("d", 86400), ("h", 3600), ("min", 60))


def take(memory: Memory) -> int:
    console.print("requesting a snapshot …")
    print(asked(memory, RequestKind.SNAPSHOT).snapshot)
    return 0


def prove(memory: Memory, name: str | None) -> int:
    """Request a test restore of a snapshot and a comparison with the live cluster. Return 1 if the test fails."""
    snapshot_store = SnapshotStore(memory.store, memory.uid)
    if name is not None:
        existing(snapshot_store, name)
    console.print(f"requesting a restore test of {name or 'the newest snapshot'} …")
    tested = str(asked(memory, RequestKind.DRILL, snapshot=name).snapshot)
    proof = snapshot_store.proof(tested)
    if proof is None:
        raise RefusedError(f"the restore test of {tested} recorded no result. Run `kube-ha verify-snapshot` again")
    print(f"{tested}: restore test {'passed' if proof.proven else 'FAILED'} in {proof.seconds:.0f} s: {proof.message}")
    return 0 if proof.proven else 1


def show(memory: Memory) -> int:
    snapshot_store = SnapshotStore(memory.store, memory.uid)
    catalogue = snapshot_store.catalogue()
    if not catalogue.snapshots:
        console.print("there are no snapshots yet. Take one with `kube-ha snapshot`")
        return 0
    now = time.time()
    numbers = (Column(name, justify="right") for name in ("age", "size", "revision"))
    proofs = {
        snapshot.name: snapshot_store.proof(snapshot.name)
        for snapshot in catalogue.snapshots
        if snapshot.name in catalogue.proofs
    }
    rows = (
        row(snapshot_store, snapshot, catalogue.sizes[snapshot.name], proofs.get(snapshot.name), now)
        for snapshot in catalogue.snapshots
    )
    print_table(("name", *numbers, "reason", "locked", "restore-tested"), rows)
    return 0


def row(known: SnapshotStore, one: Snapshot, size: int, proof: Proof | None, now: float) -> tuple[str, ...]:
    try:
        metadata = known.metadata(one.name)
        reason, lock = metadata.reason.value, metadata.retain_until
    except BrokenSnapshotError as error:
        reason, lock = f"broken: {error}", 0
    locked = f"{span(lock - now)} more" if lock > now else "no"
    return one.name, span(now - one.time), readable(size), str(one.revision), reason, locked, verdict(proof, now)


def verdict(proof: Proof | None, now: float) -> str:
    if proof is None:
        return "not yet"
    if proof.proven:
        return f"yes, {span(now - proof.time)} ago"
    return f"FAILED: {proof.message}"


def span(seconds: float) -> str:
    """Format a duration, such as `3 d`, `2 h`, `5 min` or `12 s`."""
    for unit, size in UNITS:
        if seconds >= 2 * size:
            return f"{seconds // size:.0f} {unit}"
    return f"{max(seconds, 0):.0f} s"


def readable(size: float) -> str:
    return f"{size / 1024**2:.1f} MiB" if size >= 1024**2 else f"{size / 1024:.0f} KiB"


def existing(known: SnapshotStore, name: str) -> Snapshot:
    snapshots = known.catalogue().snapshots
    for snapshot in snapshots:
        if snapshot.name == name:
            return snapshot
    newest = ", ".join(snapshot.name for snapshot in snapshots[-3:]) or "none"
    raise RefusedError(f"snapshot {name} not found. The newest snapshots are: {newest}")


def asked(memory: Memory, kind: RequestKind, sleep: Callable[[float], None] = time.sleep, **wanted: Any) -> Response:
    """Send a request to the machines and wait for the response. If an identical request is pending, wait for that one.

    Raises:
        RefusedError: The request failed or timed out, or a different request of this kind is pending.
    """
    keys = SnapshotKeys(memory.uid)
    request = ask(memory, keys.request(kind), Request(id=secrets.token_hex(8), **wanted))
    if request != Request(id=request.id, **wanted):
        raise RefusedError(f"another {kind.value} request is still in progress. Try again when it has finished")
    waited = 0.0
    while waited < PATIENCE_SECONDS[kind]:
        if (response := answer(memory, keys.response(kind))) is not None and response.id == request.id:
            if response.error is not None or response.snapshot is None:
                raise RefusedError(f"{kind.value} request failed: {response.error}")
            return response
        sleep(POLL_SECONDS)
        waited += POLL_SECONDS
    raise RefusedError(
        f"no machine responded to the {kind.value} request within {PATIENCE_SECONDS[kind]:.0f} s. The request"
        " stays queued and runs when a machine is healthy. Check `kube-ha status`"
    )


def ask(memory: Memory, key: str, request: Request) -> Request:
    """Store the request unless one is already pending. Return the request that is now pending."""
    while True:
        try:
            memory.store.put(key, request.encode(), if_absent=True)
            return request
        except ConflictError:
            try:
                return Request.model_validate_json(memory.store.get(key)[0])
            except NotFoundError:
                continue


def answer(memory: Memory, key: str) -> Response | None:
    try:
        return Response.model_validate_json(memory.store.get(key)[0])
    except NotFoundError:
        return None
