"""How much of this host's processors is taken."""

import os
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Self

STAT = Path("/proc/stat")
CROWD = 4
"""Machines on each core. Ten of a critical stack take one of two cores while nobody asks anything (measured)."""
TIMEOUT_FACTOR = "KUBE_HA_TIMEOUT_FACTOR"
"""Environment variable that multiplies the time limits for booting machines, for a slow or emulated host."""


def extended(seconds: float) -> float:
    """Return a time limit multiplied by `KUBE_HA_TIMEOUT_FACTOR`, or raise `ValueError` if that is no valid factor."""
    text = os.environ.get(TIMEOUT_FACTOR, "").strip() or "1"
    if not re.fullmatch(r"[1-9][0-9]{0,2}(\.[0-9]+)?", text):
        raise ValueError(f"{TIMEOUT_FACTOR}={text}: expected a number from 1 to 999, such as 3")
    return seconds * float(text)


def crowded(machines: int) -> bool:
    """Whether so many machines leave the processors hardly idle."""
    return machines > CROWD * len(os.sched_getaffinity(0))


@dataclass(frozen=True)
class Ticks:
    """Time of all processors since the host's start, in clock ticks."""

    total: int
    idle: int

    @classmethod
    def now(cls) -> Self:
        """Until this moment."""
        return cls.read(STAT.read_text())

    @classmethod
    def read(cls, stat: str) -> Self:
        """From the first line of /proc/stat, in which time of guests is part of user time and of nice."""
        user, nice, system, idle, iowait, irq, softirq, steal = map(int, stat.splitlines()[0].split()[1:9])
        return cls(user + nice + system + idle + iowait + irq + softirq + steal, idle + iowait)

    def taken_since(self, before: "Ticks") -> float:
        """The share that was taken since an earlier moment, 0 to 1; what the host's own host took counts."""
        total = self.total - before.total
        return 1 - (self.idle - before.idle) / total if total else 0.0
