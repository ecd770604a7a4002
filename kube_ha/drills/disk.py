"""Faults of a local machine's disk: power that fails before a sync, and a disk that has become slow."""

import errno
import fcntl
import os
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from kube_ha.drills.injector import InjectionError
from kube_ha.local.provider.cgroups import PARENT

SHUTDOWN: Final = 0x8004587D
"""FS_IOC_SHUTDOWN of the kernel's uapi, which ext4 and XFS have for crash tests."""
WITHOUT_FLUSH: Final = 2
"""FS_SHUTDOWN_FLAGS_NOLOGFLUSH: neither data nor journal goes to the disk any more."""

THROTTLE: Final = "blkio.throttle.write_iops_device"
HIERARCHY: Final = Path("/sys/fs/cgroup/blkio")
SLOW_WRITES: Final = 20
"""Writes a second of a slow disk: one sync of etcd's log takes about 0.2 s (measured), where 0.01 s are wanted."""
UNIFIED: Final = Path("/sys/fs/cgroup")
"""The cgroup v2 hierarchy, on a host that has no v1 hierarchy."""
WRITES_PER_SYNC: Final = 4
"""Writes that one sync of etcd's log waits for on cgroup v1, going by `SLOW_WRITES`. On v2 the kernel's journal thread
cannot be limited, so the limit is divided by this number: a single write then takes as long as that sync."""
LOOP: Final = 7
"""Major number of loop devices, which the local cloud's volumes are."""
GONE: Final = frozenset({errno.ENODEV, errno.ENOENT})
"""The kernel's errors for the cgroup of a pod that has ended meanwhile."""


def lose_unsynced(mount: Path) -> None:
    """End a volume's file system as a power failure would: what was not synced is gone.

    Killing the processes alone would prove nothing, since the kernel keeps what they wrote and writes it out later.
    Nothing happens where no volume is mounted.
    """
    folder = os.open(mount, os.O_RDONLY | os.O_DIRECTORY)
    try:
        if os.major(os.fstat(folder).st_dev) == LOOP:
            fcntl.ioctl(folder, SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
    finally:
        os.close(folder)


def throttle(mount: Path, pid: int, writes: int) -> None:
    """Limit the writes a second to the volume at `mount`, for all processes of the machine whose init is `pid`.

    Raises:
        InjectionError: this kernel cannot limit writes, or no volume is mounted.
    """
    device = mount.stat().st_dev
    if os.major(device) != LOOP:
        raise InjectionError(f"{mount} is not a volume of its own")
    number = f"{os.major(device)}:{os.minor(device)}"
    if (HIERARCHY / THROTTLE).exists():
        # A v1 limit does not cover subgroups. The kernel writes the journal in the root group.
        for group in (HIERARCHY, *_groups(pid)):
            (group / THROTTLE).write_text(f"{number} {writes}")
    elif (limit := _machine_group(pid) / "io.max").exists():
        limit.write_text(f"{number} wiops={max(2, writes // WRITES_PER_SYNC)}")
    else:
        raise InjectionError(f"neither {HIERARCHY / THROTTLE} nor {limit} exists: this kernel cannot slow a disk down")


def unthrottle() -> None:
    """Remove every limit on writes to volumes."""
    limits = [(file, "wiops=max") for file in (UNIFIED / PARENT).glob("*/io.max")]
    limits += [(Path(folder) / THROTTLE, "0") for folder, _, files in os.walk(HIERARCHY) if THROTTLE in files]
    for file, unlimited in limits:
        try:
            _unthrottle(file, unlimited)
        except OSError as error:
            if error.errno not in GONE:
                raise


def _machine_group(pid: int) -> Path:
    """Return the v2 cgroup of the whole machine that a process belongs to."""
    lines = Path(f"/proc/{pid}/cgroup").read_text().splitlines()
    path = next((line.removeprefix("0::/") for line in lines if line.startswith("0::/")), "")
    return UNIFIED.joinpath(*path.split("/")[:2])


def _unthrottle(file: Path, unlimited: str) -> None:
    for line in file.read_text().splitlines():
        device = line.split()[0]
        if device.startswith(f"{LOOP}:"):
            file.write_text(f"{device} {unlimited}")


def _groups(pid: int) -> Iterator[Path]:
    lines = Path(f"/proc/{pid}/cgroup").read_text().splitlines()
    mine = next(path for _, names, path in (line.split(":", 2) for line in lines) if "blkio" in names.split(","))
    for folder, _, _ in os.walk(HIERARCHY / mine.lstrip("/")):
        yield Path(folder)
