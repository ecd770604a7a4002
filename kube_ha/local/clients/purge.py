"""Delete all local resources of a stack, even if the local cloud's state file does not match what is on the host."""

import os
import signal
from pathlib import Path

from kube_ha.local.clients.client import Client, CloudRefusalError, UnreachableError
from kube_ha.local.cloud import state
from kube_ha.local.cloud.keeper import sweep
from kube_ha.local.cloud.specs import Network
from kube_ha.local.cloud.supervisor import clean_up_host
from kube_ha.local.linux.processes import process
from kube_ha.local.provider.outputs import network_folder
from kube_ha.node.base.waiting import wait_until

STOP_TIMEOUT = 10.0
NAMES = (b"kube_ha.local.provider", b"providers.local")
"""Python module names by which the supervisor daemon is recognized in a process's command line.

`providers.local` is the name in the first release, whose daemon may still be running.
"""


def purge(client: Client, stack: str) -> list[str]:
    """Delete all local resources of a stack, and return their URNs.

    First ask the supervisor daemon to delete them. If that fails, remove them directly from the host. Also remove
    networks that are missing from the local cloud's state file.
    """
    resources = [r for r in state.load(client.root / "state.json").resources.values() if r.owner.stack == stack]
    names = {resource.spec.name for resource in resources if isinstance(resource.spec, Network)}
    try:
        if resources:
            client.purge(stack)
    except CloudRefusalError, UnreachableError:
        _stop_supervisor(client.root)
        for name in names:
            sweep(name, network_folder(client.root, name))
        _remove_from_state(client.root, stack)
    for name in orphaned_networks(client.root):
        sweep(name, network_folder(client.root, name))
    return [resource.owner.urn for resource in resources]


def orphaned_networks(root: Path) -> set[str]:
    """Return the names of the networks that have a directory under `root` but are not in the state file.

    The search does not look at kernel objects, because they may belong to another local cloud on the same host.
    """
    owned = {resource.network for resource in state.load(root / "state.json").resources.values()}
    folders = root / "networks"
    return {folder.name for folder in folders.iterdir()} - owned if folders.is_dir() else set()


def _stop_supervisor(root: Path) -> None:
    lock = root / "supervisor.lock"
    text = lock.read_text().strip() if lock.exists() else ""
    if not text.isdigit():
        return
    try:
        supervisor = process(int(text))
    except ProcessLookupError:
        return
    command = Path(f"/proc/{supervisor.pid}/cmdline").read_bytes()
    if not any(name in command for name in NAMES):
        return
    for number in (signal.SIGTERM, signal.SIGKILL):
        supervisor.send(number)
        if supervisor.wait(STOP_TIMEOUT):
            return


def _remove_from_state(root: Path, stack: str) -> None:
    file = root / "state.json"
    records = state.load(file)
    records.resources = {i: r for i, r in records.resources.items() if r.owner.stack != stack}
    networks = {resource.network for resource in records.resources.values()}
    records.incarnations = {k: v for k, v in records.incarnations.items() if k.split("/")[0] in networks}
    records.written = {k: v for k, v in records.written.items() if k.split("/")[0] in networks}
    records.cuts = [cut for cut in records.cuts if cut.network in networks]
    state.save(records, file)
    if not records.resources:
        clean_up_host(root, records)


def wait_for_supervisor_exit(root: Path, seconds: float) -> bool:
    return wait_until(lambda: not os.path.lexists(root / "supervisor.sock"), seconds, 0.1)
