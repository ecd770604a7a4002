"""Cleans up after a killed or failed Pulumi run: its stack lock, its pending creations and its failed operations."""

import json
import os
import socket
from pathlib import Path

from kube_ha.cli.base.engine import Engine
from kube_ha.local.linux import processes
from kube_ha.operations.base import stack_state
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.progress import console


def release_lock(engine: Engine) -> None:
    """Release the Pulumi locks that an interrupted run left on the stack.

    The locks are released only if every lock holder is an exited process on this host.

    Raises:
        RefusedError: A running process on this host holds a lock. Pulumi's own error would wrongly advise the user to
            delete that lock.
    """
    locks = read_locks(Path(engine.env["PULUMI_BACKEND_URL"].removeprefix("file://")), engine.stack)
    for lock in locks:
        if lock.get("hostname") == socket.gethostname() and "pid" in lock and not is_stale(lock):
            raise RefusedError(
                f"stack {engine.stack} is locked by process {lock['pid']}. Wait for that process to finish."
                " If it is not a Pulumi process, the lock is stale: remove it with `pulumi cancel"
                f" {engine.stack}`"
            )
    if locks and all(is_stale(lock) for lock in locks):
        console.print(f"releasing the lock of an interrupted run on stack {engine.stack}")
        engine.read("cancel", "--yes", engine.stack)


def read_locks(backend: Path, stack: str) -> list[dict[str, object]]:
    """Return the stack's locks in a file backend. Empty for other backends."""
    return [json.loads(path.read_text()) for path in sorted(backend.glob(f".pulumi/locks/**/{stack}/*.json"))]


def is_stale(lock: dict[str, object]) -> bool:
    pid = lock.get("pid")
    if lock.get("hostname") != socket.gethostname() or not isinstance(pid, int):
        return False
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return True
    except PermissionError:
        return False
    # A zombie process has exited too, although its parent has not reaped it yet.
    fields = processes.stat(pid)
    return fields is not None and fields[0] in "ZX"


def clear_pending_creates(engine: Engine) -> None:
    """Clear the pending create operations that an interrupted run left in the Pulumi state.

    They are cleared only if all of their resources are on this host. The local cloud deletes half-created resources by
    itself. In a real cloud, the user must check whether each resource exists, so the operations stay pending.
    """
    pending = [operation["resource"] for operation in engine.pending() if operation["type"] == "creating"]
    if pending and stack_state.is_local(pending):
        console.print(f"clearing pending operations of an interrupted run on stack {engine.stack}")
        engine.read("refresh", "--clear-pending-creates", "--yes", "--skip-preview", "--stack", engine.stack)


def refresh_failed_resources(engine: Engine) -> None:
    """Refresh the AWS and Google Cloud resources whose last operation failed, so that the next update repeats it.

    Their providers save the requested values even after an error. Other providers repeat the operation by themselves,
    and a refresh would prevent that.
    """
    failed = [
        resource["urn"]
        for resource in engine.resources()
        if resource.get("initErrors") and resource["type"].startswith(("aws:", "gcp:"))
    ]
    if failed:
        console.print(f"refreshing the resources of stack {engine.stack} whose last change failed")
        targets = (f"--target={urn}" for urn in failed)
        engine.read("refresh", *targets, "--yes", "--skip-preview", "--stack", engine.stack)
