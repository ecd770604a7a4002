"""The usage of an idle control plane, by process: memory and processor time."""

import os
import re
import time
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Final

PROC: Final = Path("/proc")
KIB_PER_MIB: Final = 1024
TICKS: Final = os.sysconf("SC_CLK_TCK")
THOUSANDTHS: Final = 1000
SPENT: Final = slice(11, 15)
"""Of the fields after a process's name in /proc/<pid>/stat: its own time, user's and system's, and that of its children
that have ended (proc_pid_stat(5)): of one that ended, its parent tells."""


def by_name(used: Callable[[Path], int], pids: Iterable[int], proc: Path = PROC) -> Counter[str]:
    """The result of `used` for each process's folder, by the process's name; one that ends meanwhile counts nothing."""
    total: Counter[str] = Counter()
    for pid in pids:
        try:
            total[(proc / str(pid) / "comm").read_text().strip()] += used(proc / str(pid))
        except (FileNotFoundError, ProcessLookupError):
            continue
    return total


def memory(process: Path) -> int:
    """Its proportional set size in KiB, so that shared pages count once; 0 for a process without memory of its own."""
    found = re.search(r"^Pss:\s+(\d+) kB$", (process / "smaps_rollup").read_text(), re.MULTILINE)
    return int(found.group(1)) if found else 0


def ticks(process: Path) -> int:
    """Its processor time."""
    return sum(map(int, (process / "stat").read_text().rsplit(")", 1)[1].split()[SPENT]))


def sample(pids: Sequence[int], seconds: float) -> Counter[str]:
    """Thousandths of one processor by the name of the process, in the next `seconds`."""
    before, begun = by_name(ticks, pids), time.monotonic()
    time.sleep(seconds)
    spent = by_name(ticks, pids) - before
    passed = TICKS * (time.monotonic() - begun)
    return Counter({name: round(THOUSANDTHS * each / passed) for name, each in spent.items()})
