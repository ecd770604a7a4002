"""Format progress and error messages for machines that are starting."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from kube_ha.control_plane import machine_progress
from kube_ha.control_plane.machine_progress import Pending
from kube_ha.local.cloud.view import MachineView
from kube_ha.local.linux.processors import describe_high_usage
from kube_ha.node.base.messages import describe_phase

CONSOLE_LINES = 20
"""Number of console log lines that a timeout error shows for each machine that is not ready."""


def pending_of(view: MachineView, templates: Mapping[str, str]) -> Pending | None:
    """Return why a machine is not ready, or None if it is ready.

    `templates` maps each machine group to the hash of its desired boot configuration. A machine that booted with
    another configuration counts as not ready.
    """
    is_outdated = templates.get(view.group, "") not in ("", view.template)
    pending = machine_progress.pending_of(view, is_outdated=is_outdated)
    if pending and is_outdated:
        reason = f"the machine has not booted with its new configuration yet ({describe_status(view)})"
        return replace(pending, reason=reason)
    return pending


def pending_machines(
    names: Iterable[str], views: Iterable[MachineView], templates: Mapping[str, str]
) -> dict[str, Pending]:
    found = {view.machine: pending_of(view, templates) for view in views}
    return {name: pending for name in sorted(names) if (pending := found.get(name, Pending("machine not found")))}


def not_ready_reason(view: MachineView, templates: Mapping[str, str]) -> str | None:
    pending = pending_of(view, templates)
    return pending.reason if pending else None


def has_stopped_update(view: MachineView, templates: Mapping[str, str]) -> bool:
    """Return whether applications stopped working on a machine with the desired boot configuration."""
    pending = pending_of(view, templates)
    return pending is not None and pending.has_stopped


def describe_status(view: MachineView) -> str:
    return describe_phase(view.phase, view.message)


def summary(verb: str, total: int, missing: Mapping[str, str]) -> str:
    """Return a progress line for Pulumi, such as `2 of 5 ready; master-2: etcd: waiting for a quorum`."""
    head = f"{total - len(missing)} of {total} {verb}"
    return "; ".join([head, *(f"{machine}: {reason}" for machine, reason in missing.items())])


def timeout_message(
    verb: str,
    seconds: float,
    missing: Mapping[str, str],
    consoles: Mapping[str, Sequence[str]],
    cpu_usage: float,
    *,
    can_wait_longer: bool = True,
) -> str:
    subject = "1 machine is" if len(missing) == 1 else f"{len(missing)} machines are"
    parts = [f"{subject} not {verb} after {seconds:.0f} s"]
    if high_usage := describe_high_usage(cpu_usage, can_wait_longer=can_wait_longer):
        parts.append(high_usage)
    for machine, reason in missing.items():
        parts.append(f"{machine}: {reason}")
        parts += [f"    {line}" for line in consoles.get(machine, [])] or ["    (its console is empty)"]
    return "\n".join(parts)
