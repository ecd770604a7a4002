"""A cgroup of its own for each machine, in every hierarchy that the host has mounted (v1, v2, or both).

Machines that were left in the supervisor's own cgroup would collide: systemd-nspawn with --keep-unit puts every machine
into the same subgroup, `payload`.
"""

import contextlib
import os
import threading
import time
from collections.abc import Iterator
from pathlib import Path

PARENT = "kube-ha"

HEAVY, DEFAULT = 800, 100
"""In units of cgroup v2's `cpu.weight`, for all machines together. In a region they have processors of their own: here
what else the host runs must not starve them. But the threads which write to the machines' disks are the kernel's own,
outside of the group, and wait for a heavy one also where all that it runs is `yielding`: flushes took up to 220 ms
(docs/timeouts.md). So the group is as heavy as one task while a machine of it yields."""

REQUIRED = ("cpu", "cpuset", "memory", "pids")
"""The controllers without which the kubelet and runc start no pod."""
MOUNTS = Path("/proc/self/mounts")

JOIN = 'while [ "$1" != -- ]; do echo $$ > "$1" || exit; shift; done; shift; exec "$@"'
"""Shell script that joins the cgroups named before `--`, and then becomes the command after it."""

_weighing = threading.Lock()
_making = threading.Lock()


class ControllerError(OSError):
    """A machine cannot get the cgroup controllers that it needs."""


def _mounts() -> Iterator[tuple[Path, str, list[str]]]:
    """Yield the mount point, type and options of each cgroup hierarchy."""
    for _, point, kind, options, *_ in map(str.split, MOUNTS.read_text().splitlines()):
        if kind in ("cgroup", "cgroup2"):
            yield Path(point), kind, options.split(",")


def hierarchies() -> list[Path]:
    """Return the mount points of all cgroup hierarchies."""
    return [point for point, _, _ in _mounts()]


def missing_controllers() -> tuple[str, ...]:
    """Return the required controllers that no hierarchy has."""
    available = {
        name for point, kind, options in _mounts() for name in (options if kind == "cgroup" else _controllers(point))
    }
    return tuple(name for name in REQUIRED if name not in available)


def make(name: str, memory_mb: int) -> list[Path]:
    """Create a machine's cgroups with a memory limit in MiB; return the files that its first process joins.

    The machine gets only idle processor time until `yielding` changes that.

    Raises:
        ControllerError: the host lacks a required controller, or refuses to enable one.
    """
    if missing := missing_controllers():
        raise ControllerError(
            f"this host has no cgroup controller {', '.join(missing)}. Remove cgroup_disable from the kernel's command"
            " line, and reboot"
        )
    limits = {"memory.limit_in_bytes": memory_mb << 20, "memory.max": memory_mb << 20, "memory.swap.max": 0}
    joins = []
    for hierarchy in hierarchies():
        group = hierarchy / PARENT / name
        with _making:
            _make_parent(hierarchy)
            group.mkdir(exist_ok=True)
        for file, limit in limits.items():
            if (group / file).exists():
                (group / file).write_text(str(limit))
        joins.append(group / "cgroup.procs")
    yielding(name, only_idle=True)
    return joins


def _make_parent(hierarchy: Path) -> None:
    parent = hierarchy / PARENT
    parent.mkdir(exist_ok=True)
    if (hierarchy / "cgroup.controllers").exists():
        _delegate(hierarchy)
        _delegate(parent)
    elif (hierarchy / "cpuset.cpus").exists():
        # A new v1 cpuset is empty, and an empty one takes no process.
        for file in ("cpuset.cpus", "cpuset.mems"):
            (parent / file).write_text((hierarchy / file).read_text())
        (parent / "cgroup.clone_children").write_text("1")


def _controllers(group: Path) -> list[str]:
    return (group / "cgroup.controllers").read_text().split()


def _delegate(group: Path) -> None:
    """Enable a v2 group's controllers for its children, which otherwise have none."""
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


def yielding(name: str, *, only_idle: bool) -> None:
    """Give a machine only what processors all others leave idle, or its share again; harmless when it does not run.

    A low weight is not enough, since whoever runs ends his slice first, and a request that goes through ten processes
    waits for ten (measured: docs/timeouts.md).
    """
    with _weighing:
        for hierarchy in hierarchies():
            if (file := hierarchy / PARENT / name / "cpu.idle").exists():
                # The kernel itself puts the weight back to its default.
                file.write_text(str(int(only_idle)))
            _weigh_all(hierarchy / PARENT)


def weigh(name: str, weight: int) -> None:
    """Set the share of processors of a cgroup that does not yield; the others have `DEFAULT`."""
    for hierarchy in hierarchies():
        _weigh(hierarchy / PARENT / name, weight)


def _weigh_all(group: Path) -> None:
    _weigh(group, DEFAULT if any(_yields(file) for file in group.glob("*/cpu.idle")) else HEAVY)


def _weigh(group: Path, weight: int) -> None:
    # v1 counts in shares, of which 1024 are v2's default of 100.
    for file, value in (("cpu.weight", weight), ("cpu.shares", weight * 1024 // 100)):
        if (group / file).exists():
            (group / file).write_text(str(value))


def _yields(idle: Path) -> bool:
    try:
        return idle.read_text().strip() == "1"
    except OSError:
        return False  # A machine that was just removed.


def remove(name: str) -> None:
    """Remove a machine's cgroups and all below them; what is already gone is fine."""
    for hierarchy in hierarchies():
        group = hierarchy / PARENT / name
        deadline = time.monotonic() + 5
        # Killed processes leave their cgroup only when the kernel is done with them.
        while group.exists() and not _remove_tree(group) and time.monotonic() < deadline:
            time.sleep(0.05)
        with _weighing:
            _weigh_all(hierarchy / PARENT)
        with _making, contextlib.suppress(OSError):
            (hierarchy / PARENT).rmdir()


def names(prefix: str = "") -> set[str]:
    """Names of the machines' cgroups that start with `prefix`."""
    found = (group for hierarchy in hierarchies() for group in (hierarchy / PARENT).glob(f"{prefix}*"))
    return {group.name for group in found if group.is_dir()}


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
