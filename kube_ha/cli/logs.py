"""`kube-ha logs`: prints the log of the kube-ha agent on a machine.

The log is read from the machine's console output, so the command works while the API server or the agent is down.
"""

import re
from typing import Final

from kube_ha.cli import cloud_commands
from kube_ha.cli.engine import Engine
from kube_ha.cli.object_store import open_storage
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.stack_state import is_managed
from kube_ha.cli.status.assess import declared_machines, find_instance
from kube_ha.cli.status.collect import read_heartbeats, record_error
from kube_ha.cli.status.model import Observations
from kube_ha.cli.upgrade_state import DesiredVersions
from kube_ha.toolchain.progress import print_info

AGENT_LINE: Final = re.compile(r"kube-ha [\w -]+: .*")
"""Pattern of a kube-ha agent's log line in console output.

A match can start in the middle of a line, after the output of another program such as a login prompt.
"""
JOURNAL_COPY: Final = re.compile(r"\[ *[\d.]+\] [\w-]+\[\d+\]: kube-ha .*")
"""A second copy of an agent's line, which journald forwards to the console of a local machine."""
CONTROL_CODES: Final = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]|[\x00-\x08\x0b-\x1f\x7f]")


def print_log(engine: Engine, machine: str, lines: int) -> int:
    """Print the last `lines` lines of the agent's log on `machine`, which is a machine name or an instance ID."""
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
    console = CONTROL_CODES.sub("", cloud.console(engine, instance))
    if not (log := AGENT_LINE.findall(JOURNAL_COPY.sub("", console))):
        print_info(
            f"the console of {machine} has no agent output, so the unfiltered console output is shown. This is"
            " normal for workers, which run no kube-ha agent"
        )
    for line in (log or console.splitlines())[-lines:]:
        print(line)
    return 0
