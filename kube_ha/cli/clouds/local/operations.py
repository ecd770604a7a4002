"""The `kube-ha` commands that inspect local machines, inject faults and delete leftover resources."""

import os
import shutil
import sys
import time
from collections import deque
from collections.abc import Sequence
from pathlib import Path
from typing import Final, NoReturn

from kube_ha.local.clients.client import Client
from kube_ha.local.clients.faults import MACHINE_PATH, Faults
from kube_ha.local.clients.purge import purge as purge_stack
from kube_ha.local.clients.purge import wait_for_supervisor_exit
from kube_ha.local.cloud.ownership import check_ownership, current_backend
from kube_ha.local.cloud.specs import WORKER
from kube_ha.local.cloud.view import MachineView
from kube_ha.local.linux.cuts import CutKind
from kube_ha.node.base.messages import display_name
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.progress import print_json, print_table

COLUMNS: Final = ("machine", "role", "zone", "address", "incarnation", "up since", "ready", "phase", "message")


def print_machines(stack: str, *, as_json: bool = False) -> int:
    client = _client(stack)
    views = client.machines(stack=stack)
    if as_json:
        print_json([view.model_dump() for view in views])
    else:
        print_table(COLUMNS, map(table_row, views))
        print(
            f"The local cloud's supervisor daemon listens on {client.socket} and logs to"
            f" {client.root / 'supervisor.log'}",
            file=sys.stderr,
        )
    return 0


def table_row(view: MachineView) -> tuple[str, ...]:
    since = time.strftime("%H:%M:%S", time.localtime(view.up_since)) if view.up_since else "-"
    cuts = f"cut ({', '.join(view.cuts)}) " if view.cuts else ""
    identity = (view.machine, view.role, view.zone, view.address, str(view.incarnation))
    return (*identity, since, format_readiness(view), display_name(view.phase), cuts + view.message)


def format_readiness(view: MachineView) -> str:
    """Return the text for the `ready` column of `kube-ha machines`: `yes`, `no` or `-`.

    A worker that the user added outside the stack shows `-`, because it does not report readiness.
    """
    if view.role == WORKER and not view.rolling:
        return "-"
    return "yes" if view.ready else "no"


def kill(stack: str, machine: str) -> int:
    _faults(stack).kill(machine)
    print(f"killed {machine}")
    return 0


def cut(stack: str, target: str, kind: CutKind) -> int:
    _faults(stack).cut(target, kind)
    print(f"cut {target} ({kind})")
    return 0


def heal(stack: str) -> int:
    healed = _faults(stack).heal()
    print(f"healed {', '.join(healed)}" if healed else "no network cuts to undo")
    return 0


def print_console(stack: str, machine: str, lines: int) -> int:
    client = _client(stack)
    for view in client.machines(stack=stack):
        if view.machine == machine:
            with Path(client.console(view.network, machine, 0)["file"]).open(errors="replace") as text:
                sys.stdout.writelines(deque(text, lines))
            return 0
    raise RefusedError(
        f"stack {stack!r} has no machine {machine!r}. To list its machines, run `kube-ha machines --stack {stack}`"
    )


def execute(stack: str, machine: str, arguments: Sequence[str]) -> NoReturn:
    command = _faults(stack).command(machine, *(arguments or ("/bin/sh", "-i")))
    nsenter = shutil.which(command[0]) or command[0]
    # The host's PATH does not apply inside the machine.
    os.environ["PATH"] = MACHINE_PATH
    os.execv(nsenter, [nsenter, *command[1:]])  # noqa: S606 - the user's own command


def purge(stack: str) -> int:
    client = Client()
    check_ownership(client.root, stack, current_backend())
    for urn in purge_stack(client, stack):
        print(f"removed {urn}")
    if not client.has_state or wait_for_supervisor_exit(client.root, 10):
        print("the local cloud is empty")
    return 0


def _client(stack: str) -> Client:
    client = Client()
    if not client.has_state:
        raise RefusedError(
            f"stack {stack!r} has no resources on this host. To create them, run `kube-ha up --stack {stack}`"
        )
    return client


def _faults(stack: str) -> Faults:
    check_ownership(_client(stack).root, stack, current_backend())
    return Faults(stack)
