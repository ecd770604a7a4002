"""Measure how busy the machine's processors are."""

from contextlib import suppress
from pathlib import Path
from typing import Final

from kube_ha.node.kubernetes import static_pods

SATURATED: Final = 0.9
LARGE_SHARE: Final = 0.1
"""This is low, because five local machines can share the same processors."""


class Processors:
    def __init__(self) -> None:
        self._idle = self._total = 0
        self._used: dict[int, int] = {}
        self.ticks = 0
        """Clock ticks of all processors between the last two measurements."""

    def are_saturated(self, root: Path) -> bool:
        """Return whether the processors were almost never idle since the last call."""
        with (root / "proc/stat").open() as file:
            times = [int(word) for word in file.readline().split()[1:9]]
        idle, total = times[3] + times[4], sum(times)
        self.ticks, idle_ticks = total - self._total, idle - self._idle
        self._idle, self._total = idle, total
        return idle_ticks < (1 - SATURATED) * self.ticks

    def are_saturated_by(self, root: Path, component: str) -> bool:
        """Like `are_saturated`, but only if a static pod took a large share. A program that waits takes none."""
        before, self._used = self._used, {}
        for process in (before or static_pods.processes(component)) if self.are_saturated(root) else ():
            with suppress(OSError):  # The process has exited.
                self._used[process] = read_usage(root / f"proc/{process}")[0]
        return sum(used - before.get(process, used) for process, used in self._used.items()) > LARGE_SHARE * self.ticks


def read_usage(process: Path) -> tuple[int, int]:
    """Return the clock ticks and the memory pages of a process, from its directory in /proc."""
    stat = (process / "stat").read_bytes().rpartition(b")")[2].split()
    return int(stat[11]) + int(stat[12]), int(stat[21])
