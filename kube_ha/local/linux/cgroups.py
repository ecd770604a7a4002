"""Manage one cgroup per local machine, on cgroup v1, v2 or both.

Without their own cgroups, machines would inherit the cgroup of the local cloud's daemon. `systemd-nspawn --keep-unit`
would then put all machines into one shared subgroup.
"""

import contextlib
import os
import re
import threading
import time
from collections.abc import Iterator
from pathlib import Path

PARENT = "kube-ha"

HEAVY, DEFAULT = 800, 100
"""The high and the default CPU weight (`cpu.weight`) for the parent cgroup of all local machines.

The high weight normally applies, so that other processes on the host cannot starve the machines.

The default weight applies while any machine has idle CPU priority. Otherwise, that machine would still take CPU time
from the kernel's disk threads. This delays disk flushes by up to 220 ms (docs/timeouts.md).
"""

REQUIRED = ("cpu", "cpuset", "memory", "pids")
"""The cgroup controllers that the kubelet and runc need to start pods."""
MOUNTS = Path("/proc/self/mounts")

JOIN = 'while [ "$1" != -- ]; do echo $$ > "$1" || exit; shift; done; shift; exec "$@"'
"""Shell script that runs a command inside given cgroups.

Its arguments are the `cgroup.procs` files, then `--`, then the command.
"""

_weight_lock = threading.Lock()
_create_lock = threading.Lock()


class ControllerError(OSError):
    """A machine cannot get the cgroup controllers that it needs."""


def _mounts() -> Iterator[tuple[Path, str, list[str]]]:
    for _, mount_point, kind, options, *_ in map(str.split, MOUNTS.read_text().splitlines()):
        if kind in ("cgroup", "cgroup2"):
            yield Path(mount_point), kind, options.split(",")


def hierarchies() -> list[Path]:
    return [mount_point for mount_point, _, _ in _mounts()]


def missing_controllers() -> tuple[str, ...]:
    available = {
        name
        for mount_point, kind, options in _mounts()
        for name in (options if kind == "cgroup" else _controllers(mount_point))
    }
    return tuple(name for name in REQUIRED if name not in available)


def create(name: str, memory_mb: int) -> list[Path]:
    """Create a machine's cgroups with a memory limit, and return their `cgroup.procs` files.

    The machine has idle CPU priority until `set_idle_priority` changes that.

    Raises:
        ControllerError: A required controller is missing or cannot be enabled.
    """
    if missing := missing_controllers():
        raise ControllerError(
            f"this host has no cgroup controller {', '.join(missing)}. Remove cgroup_disable from the kernel's command"
            " line, and reboot"
        )
    limits = {"memory.limit_in_bytes": memory_mb << 20, "memory.max": memory_mb << 20, "memory.swap.max": 0}
    procs_files = []
    for hierarchy in hierarchies():
        group = hierarchy / PARENT / name
        with _create_lock:
            _create_parent(hierarchy)
            group.mkdir(exist_ok=True)
        for file, limit in limits.items():
            if (group / file).exists():
                (group / file).write_text(str(limit))
        procs_files.append(group / "cgroup.procs")
    set_idle_priority(name, only_idle=True)
    return procs_files


def show_memory_limit(name: str) -> None:
    """Copy a machine's memory limit to the cgroup that the machine sees. Call this once the machine's init has started.

    On cgroup v2, systemd-nspawn runs init in a subgroup without a limit, and hides the cgroups above that subgroup. The
    agent and the kubelet would then plan with all of the host's memory.
    """
    for hierarchy in hierarchies():
        group = hierarchy / PARENT / name
        for file in group.glob("*/memory.max"):
            file.write_text((group / "memory.max").read_text())


def _create_parent(hierarchy: Path) -> None:
    parent = hierarchy / PARENT
    parent.mkdir(exist_ok=True)
    if (hierarchy / "cgroup.controllers").exists():
        _delegate(hierarchy)
        _delegate(parent)
    elif (hierarchy / "cpuset.cpus").exists():
        # A new v1 cpuset is empty, and no process can join an empty cpuset.
        for file in ("cpuset.cpus", "cpuset.mems"):
            (parent / file).write_text((hierarchy / file).read_text())
        (parent / "cgroup.clone_children").write_text("1")


def _controllers(group: Path) -> list[str]:
    return (group / "cgroup.controllers").read_text().split()


def _delegate(group: Path) -> None:
    """Enable a v2 cgroup's controllers for its children, which have none by default."""
    file = group / "cgroup.subtree_control"
    enabled = file.read_text().split()
    for name in (name for name in _controllers(group) if name not in enabled):
        try:
            file.write_text(f"+{name}")
        except OSError as error:
            if name in REQUIRED:
                raise ControllerError(
                    f"cannot enable the cgroup controller {name} in {file}: {error.strerror}. Run kube-ha on the host"
                    " or in a virtual machine, not in a container"
                ) from error


def set_idle_priority(name: str, *, only_idle: bool) -> None:
    """Set a machine's CPU priority to idle (`cpu.idle`) or to normal. Do nothing if the machine is not running.

    An idle-priority task gives up the CPU as soon as another task needs it. A low `cpu.weight` is not enough, because
    the task would first finish its time slice. A client's request would wait for this at every process on its path
    (docs/timeouts.md).
    """
    with _weight_lock:
        for hierarchy in hierarchies():
            if (file := hierarchy / PARENT / name / "cpu.idle").exists():
                # The kernel resets the weight to its default.
                file.write_text(str(int(only_idle)))
            _update_parent_weight(hierarchy / PARENT)


def idle_machine_seconds() -> dict[str, float]:
    """Return the processor time that each machine with idle priority has used."""
    parents, seconds = [hierarchy / PARENT for hierarchy in hierarchies()], {}
    for name in {file.parent.name for parent in parents for file in parent.glob("*/cpu.idle") if _is_idle(file)}:
        for group in (parent / name for parent in parents):
            with contextlib.suppress(OSError):  # This hierarchy counts no time, or the machine was just removed.
                if (group / "cpuacct.usage").exists():
                    seconds[name] = int((group / "cpuacct.usage").read_text()) / 1e9
                elif found := re.search(r"usage_usec (\d+)", (group / "cpu.stat").read_text()):
                    seconds[name] = int(found[1]) / 1e6
    return seconds


def set_weight(name: str, weight: int) -> None:
    """Set the CPU weight of the cgroup `name`, which must not have idle priority. The default weight is 100."""
    for hierarchy in hierarchies():
        _write_weight(hierarchy / PARENT / name, weight)


def _update_parent_weight(group: Path) -> None:
    _write_weight(group, DEFAULT if any(_is_idle(file) for file in group.glob("*/cpu.idle")) else HEAVY)


def _write_weight(group: Path, weight: int) -> None:
    # 1024 shares in v1 equal the default weight of 100 in v2.
    for file, value in (("cpu.weight", weight), ("cpu.shares", weight * 1024 // 100)):
        if (group / file).exists():
            (group / file).write_text(str(value))


def _is_idle(idle: Path) -> bool:
    try:
        return idle.read_text().strip() == "1"
    except OSError:
        return False  # The machine was just removed.


def remove(name: str) -> None:
    """Remove a machine's cgroups recursively. Missing cgroups are not an error."""
    for hierarchy in hierarchies():
        group = hierarchy / PARENT / name
        deadline = time.monotonic() + 5
        # Killed processes stay in their cgroup until the kernel has cleaned them up.
        while group.exists() and not _remove_tree(group) and time.monotonic() < deadline:
            time.sleep(0.05)
        with _weight_lock:
            _update_parent_weight(hierarchy / PARENT)
        with _create_lock, contextlib.suppress(OSError):
            (hierarchy / PARENT).rmdir()


def names(prefix: str = "") -> set[str]:
    groups = (group for hierarchy in hierarchies() for group in (hierarchy / PARENT).glob(f"{prefix}*"))
    return {group.name for group in groups if group.is_dir()}


def _remove_tree(group: Path) -> bool:
    for path in _deepest_first(group):
        try:
            path.rmdir()
        except FileNotFoundError:
            continue
        except OSError:
            return False
    return True


def _deepest_first(group: Path) -> Iterator[Path]:
    for folder, _, _ in os.walk(group, topdown=False):
        yield Path(folder)
