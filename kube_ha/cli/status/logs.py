"""`kube-ha logs`: prints the log of the agent or of another component on a machine, also while the API is down.

By default, the agent's log is read from the machine's console, which works even if the machine does not respond.
"""

import re
import time
from collections.abc import Callable
from contextlib import AbstractContextManager
from datetime import datetime
from typing import Final, NoReturn

from kube_ha.cli.base.engine import Engine
from kube_ha.cli.base.object_store import open_storage
from kube_ha.cli.clouds import cloud_commands
from kube_ha.cli.clouds.cloud_commands import CloudCommands
from kube_ha.cli.status import machine_logs
from kube_ha.cli.status.assess import WORKER, declared_machines, find_instance
from kube_ha.cli.status.collect import read_heartbeats, record_error
from kube_ha.cli.status.model import Instance, Observations
from kube_ha.cli.upgrades.upgrade_state import DesiredVersions
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import is_managed
from kube_ha.toolchain.progress import print_info, print_text

AGENT_LINE: Final = re.compile(r"(?:\d{4}-\d\d-\d\dT[\d:.]+Z )?kube-ha [\w -]+: .*")
"""Pattern of a kube-ha agent's log line in console output. Older agents write no time.

A match can start in the middle of a line, after the output of another program such as a login prompt.
"""
JOURNAL_COPY: Final = re.compile(r"\[ *[\d.]+\] [\w-]+\[\d+\]: kube-ha .*")
"""A second copy of an agent's line, which journald forwards to the console of a local machine."""
CONTROL_CODES: Final = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]|[\x00-\x08\x0b-\x1f\x7f]")
COMPONENT: Final = re.compile(r"[a-z0-9][a-z0-9-]*")
FOLLOW_SECONDS: Final = 2.0
FOLLOW_LINES: Final = 20_000
"""Maximum number of new lines that one poll of --follow reads."""


def print_log(engine: Engine, machine: str, lines: int, *, component: str = "", follow: bool = False) -> int:
    """Print the last `lines` lines of a log on `machine`, which is a machine name or an instance ID."""
    if component and not COMPONENT.fullmatch(component):
        raise RefusedError(f"--component {component!r} is not valid. Use a name such as etcd or kube-apiserver")
    cloud, instance = locate(engine, machine)
    if not (component or follow):
        print_console(cloud.console(engine, instance), machine, lines)
        return 0
    component = component or ("kubelet" if instance.role == WORKER else "agent")
    with cloud.shell(engine, instance) as shell:
        if not (entries := machine_logs.read(shell, component, lines)):
            available = ", ".join(sorted(set(machine_logs.components(shell))))
            raise RefusedError(
                f"{machine} has no log of {component}. "
                + (f"Choose one of: {available}" if available else "To see its console, omit --component and --follow")
            )
    print_entries(entries)
    if follow:
        # The machine is looked up again, because it may be replaced meanwhile.
        follow_log(lambda: cloud.shell(engine, locate(engine, machine)[1]), component, entries[-1].time)
    return 0


def follow_log(
    connect: Callable[[], AbstractContextManager[machine_logs.Shell]], component: str, after: datetime
) -> NoReturn:
    """Print new entries until the user interrupts. Keep trying while the machine is unreachable."""
    is_failing = False
    while True:
        try:
            with connect() as shell:
                while True:
                    if entries := machine_logs.read(shell, component, FOLLOW_LINES, after):
                        print_entries(entries)
                        after = entries[-1].time
                    is_failing = False
                    time.sleep(FOLLOW_SECONDS)
        except RefusedError as error:
            if not is_failing:
                print_info(f"cannot read the log, and will keep trying: {error}")
            is_failing = True
            time.sleep(FOLLOW_SECONDS)


def print_entries(entries: list[machine_logs.Entry]) -> None:
    print_text(CONTROL_CODES.sub("", "\n".join(map(str, entries))))


def locate(engine: Engine, machine: str) -> tuple[CloudCommands, Instance]:
    declaration = DesiredVersions.from_state(engine).declaration
    if is_managed(declaration):
        raise RefusedError(
            f"stack {engine.stack} has a managed control plane, which runs no kube-ha agent. Its logs are in the"
            " cloud's logging service"
        )
    cloud = cloud_commands.for_cloud(declaration["cloud"])
    instances = cloud.instances(engine)
    observed = Observations(engine.stack, 0, declaration, instances=instances)
    declared = declared_machines(declaration)
    if machine in declared and not find_instance(observed, machine):
        with record_error(observed, "bucket"):
            observed.heartbeats = read_heartbeats(open_storage(engine), [machine])
    instance = find_instance(observed, machine) or next((entry for entry in instances if entry.id == machine), None)
    if instance is None:
        names = ", ".join(entry.machine or f"{entry.id} ({entry.role})" for entry in instances[:20]) or "none"
        raise RefusedError(f"stack {engine.stack} has no instance for {machine}. Its instances are: {names}")
    return cloud, instance


def print_console(output: str, machine: str, lines: int) -> None:
    console = CONTROL_CODES.sub("", output)
    if not (log := AGENT_LINE.findall(JOURNAL_COPY.sub("", console))):
        print_info(
            f"the console of {machine} has no agent output, so the unfiltered console output is shown. This is"
            " normal for workers, which run no kube-ha agent. For their kubelet, add --component kubelet"
        )
    for line in (log or console.splitlines())[-lines:]:
        print_text(line)
