"""Name the application pod that takes most of a control plane node's processors, memory or disk bandwidth."""

import os
import re
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path
from typing import Final

from kube_ha.node.base.files import read_tail
from kube_ha.node.base.step import Context
from kube_ha.node.boot import host
from kube_ha.node.overload import subjects
from kube_ha.node.overload.processors import Processors, read_usage

POD_UID: Final = re.compile(r"[-/]pod([0-9a-f][-_0-9a-f]{31,35})")
"""Pattern of a pod's UID in the path of a cgroup. The systemd driver writes underscores for hyphens."""
CHECK_SECONDS: Final = 5.0
SHARE: Final = 0.25
DISK_BYTES_PER_SECOND: Final = 20 * 1024**2
STALLED_PERCENT: Final = 10.0


def pod_names(root: Path) -> dict[str, str]:
    """Map the UID of each pod on this node to NAMESPACE/NAME."""
    parts = (folder.name.split("_") for folder in (root / "var/log/pods").glob("*_*_*"))
    return {uid: f"{namespace}/{name}" for namespace, name, uid, *_ in parts}


def pod_uid(cgroup: str) -> str:
    return found[1].replace("_", "-") if (found := POD_UID.search(cgroup)) else ""


class BusyPods:
    def __init__(self) -> None:
        self._processors = Processors()
        self._checked_at = 0.0
        self._counters: dict[str, tuple[int, int]] = {}
        """The processor ticks and the disk bytes of each process at the last check."""

    def check(self, context: Context) -> None:
        """Warn only while the machine is short of what the pod takes, because applications may run here."""
        root, now = context.paths.root, time.monotonic()
        if (seconds := now - self._checked_at) < CHECK_SECONDS:
            return
        self._checked_at = now
        pods = {uid: name for uid, name in pod_names(root).items() if not name.startswith("kube-system/")}
        short = [
            bool(pods) and self._processors.are_saturated(root),
            "disk-speed" in context.warnings or _is_stalled(root, "io"),
            _is_stalled(root, "memory"),
        ]
        amounts = self._measure(root, pods if any(short) else {})
        least = (SHARE * self._processors.ticks, DISK_BYTES_PER_SECOND * seconds, SHARE * host.memory_mib(root) * 2**20)
        names = ("processor time", "disk bandwidth", "memory")
        messages = [
            f"this control plane node is short of {name}, and the pod {pod} takes much of it"
            for name, is_short, used, threshold in zip(names, short, amounts, least, strict=True)
            for pod, amount in used.most_common(1)
            if is_short and amount >= threshold
        ]
        context.set_warning(subjects.BUSY_POD, next(iter(messages), ""))

    def _measure(self, root: Path, pods: dict[str, str]) -> tuple[Counter[str], Counter[str], Counter[str]]:
        """Return each pod's processor ticks and disk bytes since the last check, and its memory in bytes."""
        ticks, disk, memory = Counter[str](), Counter[str](), Counter[str]()
        before, self._counters = self._counters, {}
        for folder in (root / "proc").glob("[0-9]*") if pods else ():
            with suppress(OSError):  # The process has exited.
                if pod := pods.get(pod_uid((folder / "cgroup").read_text())):
                    used, pages = read_usage(folder)
                    moved = re.findall(r"(?m)^(?:read|write)_bytes: (\d+)", read_tail(folder / "io"))
                    current = self._counters[folder.name] = (used, sum(map(int, moved)))
                    earlier = before.get(folder.name, current)
                    ticks[pod] += current[0] - earlier[0]
                    disk[pod] += current[1] - earlier[1]
                    memory[pod] += pages * os.sysconf("SC_PAGE_SIZE")
        return ticks, disk, memory


def _is_stalled(root: Path, resource: str) -> bool:
    found = re.search(r"some avg10=([\d.]+)", read_tail(root / "proc/pressure" / resource))
    return bool(found and float(found[1]) >= STALLED_PERCENT)
