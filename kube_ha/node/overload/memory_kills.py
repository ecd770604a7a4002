"""Name the programs that the kernel has killed because the machine had no memory left."""

import os
import re
import time
from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import Final

from kube_ha.node.base.files import read_tail
from kube_ha.node.base.machine import Role
from kube_ha.node.base.step import Context
from kube_ha.node.boot import host
from kube_ha.node.kubernetes import static_pods
from kube_ha.node.kubernetes.api_server import can_authorize
from kube_ha.node.overload import subjects
from kube_ha.node.overload.busy_pods import pod_names, pod_uid

KILL: Final = re.compile(
    r"\d+,\d+,(?P<microseconds>\d+),[^;]*;oom-kill:(?P<scope>.*?),task_memcg=(?P<cgroup>.*?),task=(?P<task>.*),pid="
)
"""Pattern of the record in /dev/kmsg that `dump_oom_victim` in the kernel's mm/oom_kill.c writes."""
HOLD_SECONDS: Final = 300.0
SILENT_SECONDS, MAX_SILENT_SECONDS = 20.0, 1800.0
"""Period in which an API server that does not respond after any kill counts as lacking memory.

The kernel kills other pods first. It can then evict the API server's code again and again, without another kill.
"""
THRASHING_FAULTS: Final = 100
"""Major page faults in each half of `SILENT_SECONDS` that show such evictions, which can also start without any kill.

Starved API servers had 40 to 230 faults a second. A running API server has none, and a starting one only briefly.
"""
CONTROL_PLANE: Final = ("etcd", "kube-apiserver", "kube-controller", "kube-scheduler", "kubelet", "containerd")
"""Names of processes, which the kernel cuts to 15 characters."""


def victim(record: str, pods: Mapping[str, str], container: str = "") -> tuple[str, float] | None:
    """Return the name of a killed program or pod, and the monotonic time. Ignore a pod that exceeded its own limit.

    `container` is the machine's name if it shares its kernel with other machines.
    """
    found = KILL.match(record)
    if found is None or pod_uid(found["scope"].partition("oom_memcg=")[2]):
        return None
    if container and f".{container}/" not in f"{found['cgroup']}/":
        return None
    pod, task = pods.get(pod_uid(found["cgroup"]), ""), found["task"]
    is_component = task in CONTROL_PLANE and pod.startswith("kube-system/kube-")
    return f"the pod {pod}" if pod and not is_component else task, int(found["microseconds"]) / 1e6


def is_thrashing(samples: Sequence[tuple[float, int]]) -> bool:
    """Return whether a process has kept reading its code from disk. A sample is a time and a count of major faults."""
    end = samples[-1][0]
    marks = (end - SILENT_SECONDS, end - SILENT_SECONDS / 2, end)
    counts = [next((count for at, count in reversed(samples) if at <= mark), None) for mark in marks]
    return all(old is not None and new is not None and new - old >= THRASHING_FAULTS for old, new in pairwise(counts))


def major_faults(process: int) -> int | None:
    """Return field 12 of /proc/PID/stat, or None if the process has ended."""
    stat = read_tail(Path(f"/proc/{process}/stat"))
    return int(stat.rpartition(") ")[2].split()[9]) if stat else None


class MemoryKills:
    def __init__(self) -> None:
        self._log: int | None = None
        self._container = ""
        self._killed: dict[str, float] = {}
        self._silent_since: float | None = None
        self._api_server = 0
        self._faults: deque[tuple[float, int]] = deque(maxlen=30)

    def check(self, context: Context) -> None:
        for record in self._new_records(context):
            if "oom-kill:" in record and (found := victim(record, pod_names(context.paths.root), self._container)):
                self._killed[found[0]] = found[1]
                context.metrics.count("memory_kills_total")
                context.log("memory", f"the kernel killed {found[0]} for lack of memory")
        self._killed = {name: at for name, at in self._killed.items() if time.monotonic() - at < HOLD_SECONDS}
        for subject, is_ours in ((subjects.MEMORY, True), (subjects.OTHER_MEMORY, False)):
            names = sorted(name for name in self._killed if (name in CONTROL_PLANE) is is_ours)
            message = f"memory ran out in the last five minutes, and the kernel killed {', '.join(names[:5])}"
            if is_ours and self._is_api_server_starved(context) and not names:
                context.set_warning(subject, "memory ran out, and kube-apiserver is not responding")
            else:
                context.set_warning(subject, message if names else "")

    def _is_api_server_starved(self, context: Context) -> bool:
        has_api_server = context.machine.role is Role.MASTER and context.paths.authority.is_file()
        if not has_api_server:
            return False
        if (faults := major_faults(self._api_server)) is None:
            self._api_server = max(static_pods.processes(static_pods.API_SERVER), default=0)
        self._faults.append((time.monotonic(), faults or 0))
        if not (self._killed or self._silent_since):
            return is_thrashing(self._faults) and not can_authorize(context.machine.address, context.paths.authority)
        responds = can_authorize(context.machine.address, context.paths.authority)
        now = time.monotonic()
        self._silent_since = None if responds else self._silent_since or now
        return SILENT_SECONDS <= now - (self._silent_since or now) < MAX_SILENT_SECONDS

    def _new_records(self, context: Context) -> Iterator[str]:
        # Reading ends with EAGAIN, or with EPIPE if records were overwritten. The next call then continues.
        with suppress(OSError):
            if self._log is None:
                self._log = os.open(context.paths.root / "dev/kmsg", os.O_RDONLY | os.O_NONBLOCK)
                if host.detect(context.paths.root).container:
                    # Older records are about an earlier machine with this name.
                    self._container = context.machine.name
                    os.lseek(self._log, 0, os.SEEK_END)
            while record := os.read(self._log, 8192):
                yield record.decode(errors="replace")
