"""Measure the processor time of an idle local stack: in total, for each machine and for each program."""

import time
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path, PurePath
from typing import Final

from kube_ha.local.linux import cgroups, processes
from kube_ha.operations.base.refused import RefusedError
from tests.bench import usage
from tests.bench.samples import PROGRAM, TOTAL, Values

SETTLE_SECONDS: Final = 60.0
WINDOW_SECONDS: Final = 60.0
AGENT: Final = "agent"
SUPERVISOR: Final = "local cloud"


def machine_groups(prefix: str = "") -> dict[str, Path]:
    """Return the cgroup that counts each machine's processor time, by the machine's name after `prefix`."""
    # Only a cgroup of version 2 has the file `cgroup.type`.
    return {
        file.parent.name.removeprefix(prefix): file.parent
        for marker in ("cgroup.type", "cpuacct.usage")
        for hierarchy in cgroups.hierarchies()
        for file in sorted((hierarchy / cgroups.PARENT).glob(f"{prefix}*/{marker}"))
    }


def group_seconds(group: Path) -> float:
    """Return the processor time of all processes that have ever run in a cgroup of version 1 or 2."""
    if (group / "cpuacct.usage").exists():
        return int((group / "cpuacct.usage").read_text()) / 1e9
    return int(dict(map(str.split, (group / "cpu.stat").read_text().splitlines()))["usage_usec"]) / 1e6


def group_pids(group: Path) -> list[int]:
    pids: list[int] = []
    for file in group.rglob("cgroup.procs"):
        with suppress(OSError):  # The container has just been removed.
            pids += map(int, file.read_text().split())
    return pids


def command_lines(stack: str) -> dict[int, list[str]]:
    groups = machine_groups(f"kha-{stack}.").values()
    return {pid: words for group in groups for pid in group_pids(group) if (words := processes.arguments(pid))}


def program_name(words: Sequence[str]) -> str:
    """Return the name of a command line's program. For Python, return the name of the script."""
    name = PurePath(words[0].partition(" ")[0]).name
    if not name.startswith("python"):
        return name
    if "kube_ha.node.agent" in words:
        return AGENT
    if "kube_ha.node.workers" in words:
        return "kube-ha-configure" if words[-1] == "run" else f"kube-ha-{words[-1]}"
    if "kube_ha.node.network.api_failover" in words:
        return "kube-ha-api-failover"
    return next((PurePath(word).name for word in words[1:] if word.startswith("/")), name)


def process_seconds(pid: int) -> float:
    try:
        return usage.cpu_ticks(usage.PROC / str(pid)) / usage.TICKS_PER_SECOND
    except FileNotFoundError, ProcessLookupError:
        return 0.0


def measure(stack: str, supervisor: int) -> Values:
    """Return percentages of a core. The total includes the local cloud's supervisor, which serves the bucket.

    A program's share includes the short commands that the program has run.
    """
    time.sleep(SETTLE_SECONDS)
    groups = machine_groups(f"kha-{stack}.")
    if not groups:
        raise RefusedError(f"cannot measure stack {stack}: no cgroup counts its processor time. Enable cpuacct")

    def read_parts() -> dict[str, float]:
        machines = {f"machine {name}": group_seconds(group) for name, group in groups.items()}
        return {**machines, SUPERVISOR: process_seconds(supervisor)}

    programs_before = {pid: process_seconds(pid) for pid in command_lines(stack)}
    before, host_before, started = read_parts(), usage.host_seconds(), time.monotonic()
    time.sleep(WINDOW_SECONDS)
    after, host, scale = read_parts(), usage.host_seconds() - host_before, 100 / (time.monotonic() - started)
    programs: Counter[str] = Counter()
    for pid, words in command_lines(stack).items():
        spent = max(0.0, process_seconds(pid) - programs_before.get(pid, 0.0))
        programs[PROGRAM + program_name(words)] += round(1000 * spent)
    parts = {name: scale * (after[name] - before[name]) for name in before}
    by_program = {name: scale * milliseconds / 1000 for name, milliseconds in programs.most_common() if milliseconds}
    return {TOTAL: sum(parts.values()), "whole host, % of a core": scale * host, **parts, **by_program}
