"""Namespaces of its own for a rehearsal that boots machines: whatever becomes of it, the kernel removes its processes,
mounts, interfaces and loop devices with them."""

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from kube_ha.local.provider import cgroups, host_kernel
from kube_ha.local.provider.processes import children

VARIABLE: Final = "KUBE_HA_REGION"
"""Set within, to what the names of the region's cgroups begin with."""

PREFIX: Final = "region-"

# `ip netns`, nspawn and the engine write to /run; nobody's there is changed.
WITHIN: Final = """\
set -eu
ip link set lo up
mount -t tmpfs -o mode=755 tmpfs /run
mkdir /run/lock
exec "$@"
"""

CLOUD_MB: Final = 8192
"""At most, for the emulator, the engine and what they hold in files."""
FOLDER: Final = "kube-ha-region-"
LEAVE_SECONDS: Final = 60
DISK: Final = "/var/tmp"  # noqa: S108 - machines take gigabytes, and /tmp may be memory


def label() -> str:
    """The name of the region within which this process runs; empty outside of one."""
    return os.environ.get(VARIABLE, "")


def run(*command: str) -> int:
    """Run a command in a sandbox to its end; its exit status.

    cgroups are in no namespace: they are removed afterwards, and those of rehearsals that were killed before.
    """
    sweep()
    host_kernel.prepare()
    ours = f"{PREFIX}{os.getpid()}"
    with tempfile.TemporaryDirectory(prefix=f"{FOLDER}{os.getpid()}-", dir=DISK, ignore_cleanup_errors=True) as folder:
        return _run(command, ours, {**os.environ, VARIABLE: ours, "TMPDIR": folder})


def _run(command: Sequence[str], ours: str, env: Mapping[str, str]) -> int:
    joins = joined(f"{ours}-cloud", CLOUD_MB)
    process = subprocess.Popen(
        [*joins, "setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--net", "--pid", "--uts", "--ipc", "--fork",
         "--kill-child", "--mount-proc", "--propagation", "private", "--", "sh", "-c", WITHIN, "sh", *command],
        env=env,
    )  # fmt: skip
    try:
        return process.wait()
    except KeyboardInterrupt:
        # A terminal tells everybody; who ends us by a signal tells us alone.
        for child in children(process.pid):
            with contextlib.suppress(ProcessLookupError):
                os.kill(child, signal.SIGTERM)
        with contextlib.suppress(subprocess.TimeoutExpired, KeyboardInterrupt):
            process.wait(LEAVE_SECONDS)
        return 130
    finally:
        process.kill()
        process.wait()
        remove(ours)
        host_kernel.restore()


def joined(group: str, memory_mb: int) -> Sequence[str]:
    """Put before a command, has it run in a new cgroup: what else this host does starves no part of a region alone."""
    files = [str(file) for file in cgroups.make(group, memory_mb)]
    cgroups.yielding(group, only_idle=False)
    return ("sh", "-c", cgroups.JOIN, "sh", *files, "--")


def weigh_cloud(machines: int) -> None:
    """Within: give the cloud as much of the processors as so many machines. A real one takes no turns with its
    machines; with the share of one, its metadata service would be what fails on a busy host."""
    cgroups.weigh(f"{label()}-cloud", machines * cgroups.DEFAULT)


def sweep() -> None:
    """Remove the cgroups and the files of rehearsals that were killed."""
    owners = {name.removeprefix(PREFIX).split("-")[0] for name in cgroups.names(PREFIX)}
    for owner in owners | {folder.name.removeprefix(FOLDER).split("-")[0] for folder in Path(DISK).glob(f"{FOLDER}*")}:
        if not Path("/proc", owner).exists():
            remove(f"{PREFIX}{owner}")
            for folder in Path(DISK).glob(f"{FOLDER}{owner}-*"):
                shutil.rmtree(folder, ignore_errors=True)


def remove(ours: str) -> None:
    for name in cgroups.names(f"{ours}-"):
        cgroups.remove(name)


def name(address: str) -> None:
    """Within: have everything look names up at `address`."""
    target = Path("/etc/resolv.conf").resolve()
    target.parent.mkdir(parents=True, exist_ok=True)
    target.touch()
    ours = Path("/run/region-resolv.conf")
    ours.write_text(f"nameserver {address}\n")
    subprocess.run(["mount", "--bind", str(ours), str(target)], check=True)
