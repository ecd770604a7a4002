"""Boot and stop machines, which are systemd-nspawn containers with their own init, namespaces and cgroups."""

import contextlib
import os
import secrets
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from pydantic import BaseModel, ConfigDict

from kube_ha.local.cloud.addresses import Addresses
from kube_ha.local.cloud.specs import MachineGroup, Slot
from kube_ha.local.linux import cgroups, host_kernel
from kube_ha.local.linux.disks import Disk, seed_files, unmount
from kube_ha.local.linux.netns import path as namespace_path
from kube_ha.local.linux.processes import POWER_OFF_SIGNAL, Process, arguments, children, process
from kube_ha.local.linux.processors import scale_timeout
from kube_ha.node.addons import local_storage

NSPAWN_RUN = Path("/run/systemd/nspawn")
INIT_TIMEOUT = 20.0
"""Seconds to wait for nspawn to start the machine's init. This takes 0.1 s on an idle host."""
INIT_IDLE_SECONDS = 4.0
"""Seconds to wait for a machine's init process to start before raising the machine's CPU priority.

Machines boot at idle CPU priority. On a busy host, init might never start at that priority.
"""


class BootError(Exception):
    """A machine did not start."""


class Incarnation(BaseModel):
    """One instance of a local machine, from boot until it stops. A replacement is a new instance with the same name."""

    model_config = ConfigDict(frozen=True)

    id: str
    number: int
    """How many times a machine with this name has booted, including this boot."""
    template: str
    booted: float
    """Time when the machine booted, as a Unix timestamp."""
    container: Process
    """The systemd-nspawn process, which runs in the host's namespaces."""
    init: Process
    """The machine's PID 1, as seen from the host."""


@dataclass(frozen=True)
class MachineLocation:
    addresses: Addresses
    slot: Slot
    disk: Disk

    @property
    def label(self) -> str:
        """Name of the machine's container and cgroups."""
        return f"kha-{self.addresses.name}.{self.slot.machine}"


def boot(place: MachineLocation, group: MachineGroup, number: int) -> Incarnation:
    """Boot a new machine. Its network namespace must already be connected.

    Raises:
        BootError: Init did not start. The message includes the end of the console log.
        CommandError: The disk could not be created.
        OSError: The host's kernel lacks a module or a cgroup controller.
    """
    host_kernel.prepare()
    instance_id = f"i-{secrets.token_hex(6)}"
    slot, gateway = place.slot, place.addresses.segment(place.slot).gateway
    place.disk.prepare(Path(group.image), seed_files(slot, instance_id, str(gateway), group.user_data))
    place.disk.volumes.mkdir(exist_ok=True)
    procs_files = [str(file) for file in cgroups.create(place.label, group.memory_mb)]
    with place.disk.console.open("ab") as console:
        console.write(f"--- {slot.machine}, incarnation {number}, {instance_id} ---\n".encode())
        console.flush()
        started = subprocess.Popen(
            ["sh", "-c", cgroups.JOIN, "sh", *procs_files, "--", *_nspawn_command(place)],
            stdin=subprocess.DEVNULL,
            stdout=console,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
    container, booted = process(started.pid), time.time()
    init = _wait_for_init(place, container)
    cgroups.show_memory_limit(place.label)
    return Incarnation(
        id=instance_id,
        number=number,
        template=group.template,
        booted=booted,
        container=container,
        init=init,
    )


def _nspawn_command(place: MachineLocation) -> Iterator[str]:
    machine = place.slot.machine
    yield from ("systemd-nspawn", "--quiet", "--boot", "--register=no", "--keep-unit", "--settings=no")
    yield from (f"--directory={place.disk.root}", f"--machine={place.label}", f"--hostname={machine}")
    yield f"--network-namespace-path={namespace_path(place.addresses.machine_namespace(machine))}"
    yield from ("--capability=all", "--bind=/dev/kmsg", "--resolv-conf=off", "--link-journal=no", "--console=read-only")
    # System calls that container runtimes need and nspawn forbids by default.
    yield "--system-call-filter=bpf keyctl perf_event_open add_key"
    if place.disk.containerd.is_dir():
        yield f"--bind={place.disk.containerd}:/var/lib/containerd"
    yield f"--bind={place.disk.volumes}:{local_storage.FOLDER}"
    # In a container, systemd reads the kernel command line from its arguments. Forward the journal to the console.
    yield from ("systemd.journald.forward_to_console=1", "systemd.journald.max_level_console=info")


def _wait_for_init(place: MachineLocation, container: Process) -> Process:
    start_time = time.monotonic()
    while container.alive() and time.monotonic() < start_time + scale_timeout(INIT_TIMEOUT):
        if time.monotonic() > start_time + INIT_IDLE_SECONDS:
            cgroups.set_idle_priority(place.label, only_idle=False)
        for pid in children(container.pid):
            # The first child sets up the machine and is still named systemd-nspawn. PID 1 has a different name.
            argv = arguments(pid)
            if argv and not argv[0].endswith("systemd-nspawn") and _is_pid_one(pid):
                return process(pid)
        time.sleep(0.02)
    container.send(signal.SIGKILL)
    container.wait(5)
    console = "\n".join(place.disk.last_lines(20))
    raise BootError(
        f"machine {place.slot.machine} failed to boot: its init process did not start. Last lines of its"
        f" console:\n{console}"
    )


def _is_pid_one(pid: int) -> bool:
    try:
        lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    except FileNotFoundError, ProcessLookupError:
        return False
    inner = next((line.split()[-1] for line in lines if line.startswith("NSpid:")), "")
    return inner == "1"


def power_off(incarnation: Incarnation, seconds: float) -> None:
    incarnation.init.send(POWER_OFF_SIGNAL)
    if not incarnation.container.wait(seconds):
        kill(incarnation)


def kill(incarnation: Incarnation) -> None:
    incarnation.init.send(signal.SIGKILL)
    if not incarnation.container.wait(10):
        incarnation.container.send(signal.SIGKILL)
        incarnation.container.wait(10)


def remove_runtime_files(place: MachineLocation) -> None:
    """Remove the files that nspawn leaves in /run after a kill. The machine's root must still be mounted."""
    with contextlib.suppress(FileNotFoundError):
        (NSPAWN_RUN / "propagate" / place.label).rmdir()
    # systemd 256 and newer refuses to start a machine while this mount point exists. Its path depends on the version.
    for export in (NSPAWN_RUN / "unix-export" / place.label, NSPAWN_RUN / place.label / "unix-export"):
        unmount(export)
        shutil.rmtree(export, ignore_errors=True)
    with contextlib.suppress(OSError):
        (NSPAWN_RUN / place.label).rmdir()
    if place.disk.root.is_dir():
        status = place.disk.root.stat()
        (NSPAWN_RUN / "locks" / f"inode-{status.st_dev}:{status.st_ino}").unlink(missing_ok=True)


def sweep(label: str) -> None:
    """Kill every machine whose container name starts with `label`, even if the local cloud has no record of it."""
    for pid in [int(folder.name) for folder in Path("/proc").iterdir() if folder.name.isdigit()]:
        argv = arguments(pid)
        if argv and argv[0].endswith("systemd-nspawn") and any(w.startswith(f"--machine={label}") for w in argv):
            for child in children(pid):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(child, signal.SIGKILL)
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
