"""Inspect the machines of a local stack, inject faults and delete leftover resources."""

import os
import shutil
import sys
import time
from collections import deque
from pathlib import Path
from typing import Annotated, NoReturn

from cyclopts import App, Parameter
from rich.console import Console
from rich.markup import escape
from rich.table import Table

from kube_ha.local.provider import supervisor
from kube_ha.local.provider.client import Client, CloudRefusalError, UnreachableError, root
from kube_ha.local.provider.cuts import CutKind
from kube_ha.local.provider.faults import Faults, NotRunningError
from kube_ha.local.provider.ownership import OwnershipError, check_ownership, current_backend
from kube_ha.local.provider.purge import purge as purge_stack
from kube_ha.local.provider.purge import wait_for_supervisor_exit
from kube_ha.local.provider.specs import WORKER
from kube_ha.local.provider.view import MachineView
from kube_ha.places import adapt_commands

app = App(name="python -m kube_ha.local.provider", help=__doc__)

Stack = Annotated[str, Parameter(name="--stack", help="Name of the stack.")]
Machine = Annotated[str, Parameter(help="Name of a machine, as listed by `machines`.")]

MACHINE_PATH = "/opt/kube-ha/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

EXPECTED_ERRORS = (CloudRefusalError, UnreachableError, NotRunningError, OwnershipError, supervisor.AlreadyRunningError)


def fail(message: object) -> NoReturn:
    """Print an error without a traceback and exit with status 1."""
    print(adapt_commands(str(message)), file=sys.stderr)
    sys.exit(1)


@app.command
def machines(*, stack: Stack = "local") -> None:
    """Show the machines of a stack."""
    client = _client(stack)
    table = Table(box=None, pad_edge=False)
    for column in ("machine", "role", "zone", "address", "incarnation", "up since", "ready", "phase", "message"):
        table.add_column(column)
    for view in client.machines(stack=stack):
        since = time.strftime("%H:%M:%S", time.localtime(view.up_since)) if view.up_since else "-"
        cut = f"cut ({', '.join(view.cuts)}) " if view.cuts else ""
        row = (
            view.machine,
            view.role,
            view.zone,
            view.address,
            str(view.incarnation),
            since,
            format_readiness(view),
            view.phase,
        )
        table.add_row(*row, escape(cut + view.message))
    # Redirected output does not need to fit a terminal's width.
    Console(width=None if sys.stdout.isatty() else 240).print(table)
    print(f"supervisor: socket {client.socket}, log {client.root / 'supervisor.log'}", file=sys.stderr)


def format_readiness(view: MachineView) -> str:
    """Format the `ready` column. A worker that the user added does not report readiness and shows `-`."""
    if view.role == WORKER and not view.rolling:
        return "-"
    return "[green]yes[/]" if view.ready else "[yellow]no[/]"


@app.command
def kill(machine: Machine, *, stack: Stack = "local") -> None:
    """Kill a machine to simulate a power failure. Its group boots a replacement."""
    _check_ownership(stack)
    Faults(stack).kill(machine)
    print(f"killed {machine}")


@app.command
def cut(
    target: str, *, silent: bool = False, one_way: bool = False, peers: bool = False, stack: Stack = "local"
) -> None:
    """Disconnect a zone or a machine from the network until you run `heal`.

    Parameters
    ----------
    target
        Name of a zone or a machine.
    silent
        Drop all packets but keep the link up.
    one_way
        Drop only the packets sent to the target.
    peers
        Drop only the packets between the target and the other machines that have a volume.
    """
    kinds = {CutKind.SILENT: silent, CutKind.ONE_WAY: one_way, CutKind.PEERS: peers}
    chosen = [kind for kind, is_selected in kinds.items() if is_selected] or [CutKind.LINK]
    if len(chosen) > 1:
        fail(f"{' and '.join(f'--{kind}' for kind in chosen)} cannot be combined. Choose one")
    kind = chosen[0]
    _check_ownership(stack)
    Faults(stack).cut(target, kind)
    print(f"cut {target} ({kind})")


@app.command
def heal(*, stack: Stack = "local") -> None:
    """Undo all network cuts."""
    _check_ownership(stack)
    healed = Faults(stack).heal()
    print(f"healed {', '.join(healed)}" if healed else "no network cuts to undo")


@app.command
def console(machine: Machine, *, lines: int = 200, stack: Stack = "local") -> None:
    """Print the end of a machine's console log, including earlier boots.

    Parameters
    ----------
    lines
        Number of lines to print.
    """
    client = _client(stack)
    for view in client.machines(stack=stack):
        if view.machine == machine:
            file = client.console(view.network, machine, 0)["file"]
            with Path(file).open(errors="replace") as text:
                sys.stdout.writelines(deque(text, lines))
            return
    fail(f"stack {stack!r} has no machine {machine!r}")


@app.command(name="exec")
def execute(
    machine: Machine, *argv: Annotated[str, Parameter(allow_leading_hyphen=True)], stack: Stack = "local"
) -> None:
    """Run a command in a machine, or a shell if no command is given. This also works during a network cut."""
    _check_ownership(stack)
    command = Faults(stack).command(machine, *(argv or ("/bin/sh", "-i")))
    nsenter = shutil.which(command[0]) or command[0]
    # The host's PATH does not apply inside the machine.
    os.environ["PATH"] = MACHINE_PATH
    os.execv(nsenter, [nsenter, *command[1:]])  # noqa: S606 - the user's own command


@app.command
def purge(*, stack: Stack = "local") -> None:
    """Delete all resources and data of this clone's stack from this host, regardless of the recorded state."""
    client = Client()
    check_ownership(client.root, stack, current_backend())
    for urn in purge_stack(client, stack):
        print(f"removed {urn}")
    if not client.has_state or wait_for_supervisor_exit(client.root, 10):
        print("the local cloud is empty")


@app.command(show=False)
def supervise() -> None:
    """Run the supervisor. The provider starts this command."""
    supervisor.main(root())


def _client(stack: str) -> Client:
    client = Client()
    if not client.has_state:
        fail(f"stack {stack!r} has no resources on this host: the local cloud is empty")
    return client


def _check_ownership(stack: str) -> None:
    check_ownership(_client(stack).root, stack, current_backend())


def main() -> None:
    """Run the command line. Print expected errors without a traceback."""
    try:
        app()
    except EXPECTED_ERRORS as error:
        fail(error)
