"""The leftovers of a killed run in a stack: its lock, and creates that nobody saw the end of."""

import json
import os
import socket
from pathlib import Path

from kube_ha.cli import deletion
from kube_ha.cli.engine import Engine
from kube_ha.cli.refused import RefusedError
from kube_ha.local.provider import processes
from kube_ha.toolchain.progress import console


def release_lock(engine: Engine) -> None:
    """Have the CLI release the stack's locks where all of them are left over by engines of this machine.

    Raises:
        RefusedError: a run on this machine holds one. The CLI would advise to delete it.
    """
    locks = read_locks(Path(engine.env["PULUMI_BACKEND_URL"].removeprefix("file://")), engine.stack)
    for lock in locks:
        if lock.get("hostname") == socket.gethostname() and "pid" in lock and not left_over(lock):
            raise RefusedError(
                f"stack {engine.stack} is being changed by process {lock['pid']}: wait until it has ended."
                f" Only if that process is not Pulumi: pulumi cancel {engine.stack}"
            )
    if locks and all(left_over(lock) for lock in locks):
        console.print(f"releasing the lock of an interrupted run on stack {engine.stack}")
        engine.read("cancel", "--yes", engine.stack)


def read_locks(backend: Path, stack: str) -> list[dict[str, object]]:
    """The locks of a stack in a backend that is a folder; none where it is somewhere else."""
    return [json.loads(path.read_text()) for path in sorted(backend.glob(f".pulumi/locks/**/{stack}/*.json"))]


def left_over(lock: dict[str, object]) -> bool:
    """Whether the process that holds a lock was on this machine and is gone."""
    pid = lock.get("pid")
    if lock.get("hostname") != socket.gethostname() or not isinstance(pid, int):
        return False
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return True
    except PermissionError:
        return False
    # Killed, and not yet buried by whoever adopted it.
    fields = processes.stat(pid)
    return fields is not None and fields[0] in "ZX"


def forget_creates(engine: Engine) -> None:
    """Clear pending creates if all of them are on this machine.

    The local cloud removes by itself what a provider did not live to confirm. Of a real cloud only its owner can say
    whether something was made, so there the engine's own warning stands.
    """
    begun = [operation["resource"] for operation in engine.pending() if operation["type"] == "creating"]
    if begun and deletion.is_local(begun):
        console.print(f"clearing pending operations of an interrupted run on stack {engine.stack}")
        engine.read("refresh", "--clear-pending-creates", "--yes", "--skip-preview", "--stack", engine.stack)
