"""Change a stack's settings as a user does, and observe the components that run on its machines."""

import re
from collections.abc import Mapping
from typing import Any

import yaml

from kube_ha.toolchain.cache import binary
from tests.support.machines.stack import UP_SECONDS, CommandResult, Stack

PROGRAMS = ("etcd", "kubelet", "containerd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")


def edit(stack: Stack, **settings: Any) -> None:
    """Set top-level settings in the stack file. None removes a setting."""
    file = stack.clone / f"stacks/Pulumi.{stack.name}.yaml"
    content = yaml.safe_load(file.read_text())
    config = {**content["config"], **{f"kube-ha:{key}": value for key, value in settings.items()}}
    file.write_text(yaml.safe_dump({**content, "config": {k: v for k, v in config.items() if v is not None}}))


def up_command(stack: Stack) -> tuple[str, ...]:
    return (str(binary("pulumi")), "up", "--yes", "--skip-preview", "--color=never", "--stack", stack.name)


def update(stack: Stack, *, fails: bool = False, **settings: Any) -> CommandResult:
    """Change settings and run a plain `pulumi up`."""
    edit(stack, **settings)
    return stack.run(*up_command(stack), fails=fails, timeout=UP_SECONDS)


def processes(stack: Stack, machine: str) -> Mapping[str, tuple[str, list[str]]]:
    """Return the process ID and the arguments of each component that runs on a machine."""
    script = 'for p in /proc/[0-9]*; do echo "${p#/proc/} $(tr "\\0" " " < $p/cmdline)"; done 2>/dev/null'
    rows = [line.split() for line in stack.injector.run(machine, "sh", "-c", script, timeout=60).splitlines()]
    named = {row[1].rpartition("/")[2]: (row[0], row[2:]) for row in rows if len(row) > 1}
    return {name: process for name, process in named.items() if name in PROGRAMS}


def flags(stack: Stack, machine: str, program: str = "kube-apiserver") -> list[str]:
    return processes(stack, machine)[program][1]


def nodes(stack: Stack) -> list[str]:
    return sorted(name for name, view in stack.machines().items() if view.role == "master")


def restarted_for(stack: Stack, machine: str) -> int:
    """Return the number of revisions for which a machine has restarted components."""
    return len(set(re.findall(r"configuration: revision (\S+): reconfiguring", stack.console(machine))))
