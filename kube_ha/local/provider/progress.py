"""Waiting for machines, and telling the user how far they are. Pure."""

from collections.abc import Mapping, Sequence

from kube_ha.local.provider.view import MachineView

CONSOLE_LINES = 20
"""Of each machine that did not become ready, in the error."""
FULL = 0.9
"""The share of this host's processors from which on they are named as a cause."""


def lacking(view: MachineView, templates: Mapping[str, str]) -> str | None:
    """Why a machine is not ready with its template, or None when it is."""
    wanted = templates.get(view.group)
    if wanted and view.template != wanted:
        return f"has an older template; {say(view)}"
    return None if view.ready else say(view)


def say(view: MachineView) -> str:
    """A machine's current activity."""
    return f"{view.phase}: {view.message}" if view.message else view.phase


def summary(verb: str, total: int, missing: Mapping[str, str]) -> str:
    """One line for the status column: `2 of 5 ready; master-2: etcd: waiting for a quorum`."""
    head = f"{total - len(missing)} of {total} {verb}"
    return "; ".join([head, *(f"{machine}: {reason}" for machine, reason in missing.items())])


def failure(
    verb: str, seconds: float, missing: Mapping[str, str], consoles: Mapping[str, Sequence[str]], taken: float
) -> str:
    """The error: each machine's last word and the end of its console, and whether the host had processors left."""
    parts = [f"{len(missing)} machines are not {verb} after {seconds:.0f} s"]
    if taken >= FULL:
        parts.append(
            f"{taken:.0%} of this host's processors were taken meanwhile: "
            "it needs more or quicker ones, less beside the machines, or a stack with fewer of them"
        )
    for machine, reason in missing.items():
        parts.append(f"{machine}: {reason}")
        parts += [f"    {line}" for line in consoles.get(machine, [])] or ["    (its console is empty)"]
    return "\n".join(parts)
