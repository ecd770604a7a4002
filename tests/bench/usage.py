"""Measure the memory and CPU usage of an idle control plane, by process name."""

import os
import re
import time
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Final

PROC: Final = Path("/proc")
KIB_PER_MIB: Final = 1024
TICKS_PER_SECOND: Final = os.sysconf("SC_CLK_TCK")
MILLICORES_PER_CORE: Final = 1000
CPU_TIME_FIELDS: Final = slice(11, 15)
"""Positions of the CPU time fields (utime, stime, cutime, cstime) in /proc/<pid>/stat.

Position 0 is the first field after the process name. cutime and cstime hold the CPU time of child processes that have
exited. See proc_pid_stat(5).
"""


def by_name(measure: Callable[[Path], int], pids: Iterable[int], proc: Path = PROC) -> Counter[str]:
    """Call `measure` on the /proc directory of each process, and return the sum for each process name.

    Processes that have exited are skipped.
    """
    total: Counter[str] = Counter()
    for pid in pids:
        try:
            total[(proc / str(pid) / "comm").read_text().strip()] += measure(proc / str(pid))
        except FileNotFoundError, ProcessLookupError:
            continue
    return total


def memory(process: Path) -> int:
    """Return a process's proportional set size (PSS) in KiB, or 0 if none is reported. PSS counts shared pages only
    once.
    """
    match = re.search(r"^Pss:\s+(\d+) kB$", (process / "smaps_rollup").read_text(), re.MULTILINE)
    return int(match.group(1)) if match else 0


def cpu_ticks(process: Path) -> int:
    return sum(map(int, (process / "stat").read_text().rsplit(")", 1)[1].split()[CPU_TIME_FIELDS]))


def sample_cpu(pids: Sequence[int], seconds: float) -> Counter[str]:
    """Measure for `seconds` and return the CPU usage by process name, in millicores."""
    before, started = by_name(cpu_ticks, pids), time.monotonic()
    time.sleep(seconds)
    spent = by_name(cpu_ticks, pids) - before
    elapsed_ticks = TICKS_PER_SECOND * (time.monotonic() - started)
    return Counter(
        {name: round(MILLICORES_PER_CORE * used_ticks / elapsed_ticks) for name, used_ticks in spent.items()}
    )


def host_seconds() -> float:
    """Return the CPU time that this host has spent on anything other than idling or waiting for disks."""
    user, nice, system, _, _, *interrupts = map(int, (PROC / "stat").read_text().split()[1:8])
    return (user + nice + system + sum(interrupts)) / TICKS_PER_SECOND
