"""Measure how busy the machine's processors are."""

from pathlib import Path
from typing import Final

SATURATED: Final = 0.9


class Processors:
    def __init__(self) -> None:
        self._idle = self._total = 0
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
