"""Measure this host's CPU usage, and scale timeouts for slow hosts."""

import os
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Self

STAT = Path("/proc/stat")
MAX_MACHINES_PER_CORE = 4
"""Maximum number of local machines per CPU core. With more machines, the host counts as overloaded.

For comparison, the ten idle machines of the `critical` scenario together use one full core.
"""
TIMEOUT_FACTOR = "KUBE_HA_TIMEOUT_FACTOR"
"""Environment variable that multiplies the time limits for machines and application checks, for a slow host."""
HIGH_CPU_USAGE = 0.9
"""CPU usage of the host, from 0 to 1, from which an error names the load as a possible cause."""


def scale_timeout(seconds: float) -> float:
    """Return a timeout multiplied by `KUBE_HA_TIMEOUT_FACTOR`. Raise `ValueError` if the factor is invalid."""
    text = os.environ.get(TIMEOUT_FACTOR, "").strip() or "1"
    if not re.fullmatch(r"[1-9][0-9]{0,2}(\.[0-9]+)?", text):
        raise ValueError(
            f"the environment variable {TIMEOUT_FACTOR}={text} is invalid. Set it to a number from 1 to 999, such as 3"
        )
    return seconds * float(text)


def describe_high_usage(usage: float, *, can_wait_longer: bool = True) -> str:
    """Return the advice for a wait that failed on a host with little idle CPU time, or else an empty string."""
    if usage < HIGH_CPU_USAGE:
        return ""
    advice = (
        f"this host's CPU usage was {usage:.0%}, so the machines may only be slow. Stop other programs, use more CPUs,"
        " or choose a stack with fewer machines"
    )
    return f"{advice}. To wait longer, raise {TIMEOUT_FACTOR}, for example to 3" if can_wait_longer else advice


def is_overloaded(machines: int) -> bool:
    return machines > MAX_MACHINES_PER_CORE * len(os.sched_getaffinity(0))


@dataclass(frozen=True)
class Ticks:
    """Total and idle CPU time since the host booted, in clock ticks, summed over all CPUs."""

    total: int
    idle: int

    @classmethod
    def now(cls) -> Self:
        return cls.read(STAT.read_text())

    @classmethod
    def read(cls, stat: str) -> Self:
        """Return the total and idle CPU time from the first line of /proc/stat.

        The guest columns are not added, because the kernel already counts that time in the `user` and `nice` columns.
        """
        user, nice, system, idle, iowait, irq, softirq, steal = map(int, stat.splitlines()[0].split()[1:9])
        return cls(user + nice + system + idle + iowait + irq + softirq + steal, idle + iowait)

    def usage_since(self, before: Ticks) -> float:
        """Return the CPU usage since `before`, from 0 to 1. Steal time counts as used."""
        total = self.total - before.total
        return 1 - (self.idle - before.idle) / total if total else 0.0
