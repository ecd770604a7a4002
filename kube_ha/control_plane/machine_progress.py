"""Decide from the agents' reports whether the machines run what an update declared. Does no I/O."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Final

from kube_ha.node.base import codes
from kube_ha.node.base.messages import describe_phase, one_line
from kube_ha.node.etcd.membership import NO_QUORUM
from kube_ha.node.healing.agent_status import Status
from kube_ha.node.healing.group_report import GroupReport, GroupStatus
from kube_ha.node.healing.heartbeat import Heartbeat, Report
from kube_ha.node.verify import roll_state
from kube_ha.settings.versions.kubernetes_version import minor

STALL_SECONDS: Final = 1200.0
"""Time without progress after which an update fails. Replacing an instance that never started can take 15 minutes."""
MAX_REASONS: Final = 8
WAITING: Final = "waiting for its turn"
CALLER_WAITS: Final = "KUBE_HA_CALLER_WAITS"
"""Environment variable that a command sets if it waits for the machines on AWS itself, with its own time limit."""


@dataclass(frozen=True)
class Progress:
    pending: Mapping[str, str] = field(default_factory=dict)
    """Maps each unfinished machine or group to the reason."""
    remaining: float = float("inf")
    """Amount of work left, or infinity if it is unknown. Only a new minimum counts as progress."""
    failures: Sequence[str] = ()
    """Faults that waiting will not repair."""

    def lines(self) -> list[str]:
        """Return a line for each reason, with the names that share it."""
        names: dict[str, list[str]] = {}
        for name, reason in sorted(self.pending.items(), key=lambda item: item[1] == WAITING):
            names.setdefault(reason, []).append(name)
        return [one_line(f"{', '.join(listed)}: {reason}") for reason, listed in names.items()][:MAX_REASONS]


class Deadline:
    """Decides when a wait for machines has failed. Times are on a monotonic clock."""

    def __init__(self, now: float, stall_seconds: float) -> None:
        self._stall_seconds = stall_seconds
        self._least, self._progressed_at, self._faultless_at = float("inf"), now, now

    def failure(self, progress: Progress, now: float, *, may_be_repaired: bool = False) -> str:
        """Return why the wait must end, or an empty string."""
        if progress.remaining < self._least:
            self._least, self._progressed_at = progress.remaining, now
        if may_be_repaired or not progress.failures:
            self._faultless_at = now
        failures = list(map(one_line, progress.failures))
        if now - self._faultless_at > roll_state.REPAIR_SECONDS:
            return "\n".join(failures)
        if now - self._progressed_at > self._stall_seconds:
            heading = f"the machines made no progress for {self._stall_seconds / 60:.0f} minutes."
            return "\n".join([heading, *(failures or progress.lines())])
        return ""


@dataclass(frozen=True)
class Pending:
    """Why a machine that reports directly has not finished."""

    reason: str
    has_stopped: bool = False
    """Whether the application checks have stopped the update at this machine."""
    lacks_quorum: bool = False


def pending_of(report: Report | Status, *, is_outdated: bool) -> Pending | None:
    """Return why a machine has not finished, or None. `is_outdated` means that the update must still change it."""
    # New settings may be the repair of failed checks.
    is_failing = codes.CHECKS_FAILED in report.codes and codes.RECONFIGURING not in report.codes
    if not report.ready:
        reason = describe_phase(report.phase, report.message)
    elif is_outdated:
        reason = WAITING
    elif codes.CHECKS & set(report.codes):
        reason = report.message
    else:
        return None
    return Pending(reason, is_failing and not is_outdated, codes.NO_QUORUM in report.codes)


def reasons_of(machines: Mapping[str, Pending]) -> dict[str, str]:
    return {name: pending.reason for name, pending in machines.items()}


def of_machines(machines: Mapping[str, Pending]) -> Progress:
    failures = [f"{name}: {pending.reason}" for name, pending in machines.items() if pending.has_stopped]
    if lost := [name for name, pending in machines.items() if pending.lacks_quorum]:
        failures.append(f"{', '.join(lost)}: {NO_QUORUM}. If most etcd members lost their disks, run `kube-ha restore`")
    return Progress(reasons_of(machines), len(machines), failures)


@dataclass(frozen=True)
class WantedGroup:
    name: str
    """The cloud's name of the group."""
    template: str
    machines: Sequence[str] = ()
    """Names of the machines with an agent."""
    minimum: int = 0
    """Smallest number of workers."""
    types: tuple[str, ...] = ()

    def status_in(self, report: GroupReport | None) -> GroupStatus | None:
        """Return the group's status, or None if the report is from before this update."""
        status = report.groups.get(self.name) if report else None
        return status if status and (status.template, status.types) == (self.template, self.types) else None


def of_control_plane(
    groups: Sequence[WantedGroup], beats: Mapping[str, Heartbeat], report: GroupReport | None, *, has_balancer: bool
) -> Progress:
    """Return the progress of the machines with an agent. `beats` and `report` must be recent."""
    pending, failures, outdated = {}, [], 0
    for group in groups:
        for name in group.machines:
            beat = beats.get(name)
            if reason := _pending_reason(beat, group):
                pending[name] = reason
            if beat is None or beat.template != group.template:
                outdated += 1
            elif codes.CHECKS_FAILED in beat.warnings:
                failures.append(f"{name}: {beat.warnings[codes.CHECKS_FAILED]}")
        if (status := group.status_in(report)) and status.failure:
            silent = ", ".join(name for name in group.machines if name not in beats)
            failures.append(f"{silent or group.name}: {status.failure}")
    # A load balancer needs minutes to register its first targets.
    if not pending and has_balancer and (error := report.endpoint_error if report else "no agent has tested it yet"):
        return Progress({"load balancer": f"the API does not answer yet: {error}"}, 0)
    return Progress(pending, len(pending) + outdated, failures)


def _pending_reason(beat: Heartbeat | None, group: WantedGroup) -> str:
    if beat is None:
        return "no agent is reporting, because the instance is missing, is starting, or cannot start its agent"
    if not beat.ready:
        return describe_phase(beat.phase, beat.message)
    if beat.template != group.template:
        return WAITING
    return beat.warnings.get(codes.CHECKS_FAILED) or beat.warnings.get(codes.CHECKS_PENDING, "")


def of_workers(groups: Sequence[WantedGroup], report: GroupReport | None) -> Progress:
    """Return the progress of worker groups. The instances that an autoscaler is adding do not delay an update."""
    pending, failures, remaining = {}, [], 0.0
    for group in groups:
        if (status := group.status_in(report)) is None:
            pending[group.name], remaining = "no control plane node has reported on this change yet", float("inf")
        elif (work := status.unfinished + max(0, group.minimum - status.ready)) or status.failure:
            pending[group.name] = f"{status.ready} of at least {group.minimum} workers are up to date and Ready"
            pending |= status.reasons
            remaining += work
            failures += [f"{group.name}: {status.failure}"] if status.failure else []
    return Progress(pending, remaining, failures)


class Order(Enum):
    TOGETHER = auto()
    CONTROL_PLANE_FIRST = auto()
    WORKERS_FIRST = auto()


def order(
    control_plane: str,
    workers: str,
    *,
    servers: Sequence[str],
    kubelets: Sequence[str],
    is_api_up: bool,
    rotates_cas: bool = False,
) -> Order:
    """Return the order of an update in which no kubelet has a newer minor version than an API server.

    Args:
        control_plane, workers: The Kubernetes versions that the update declares.
        servers, kubelets: The versions that API servers and workers may run now.
        is_api_up: Without an API server, workers cannot be replaced, and the downgrade may be the repair.
        rotates_cas: A worker that joins during a step of a CA rotation may distrust the old API servers.
    """
    if any(minor(version) < minor(workers) for version in servers):
        return Order.CONTROL_PLANE_FIRST
    if is_api_up and any(minor(version) > minor(control_plane) for version in kubelets):
        return Order.WORKERS_FIRST
    return Order.CONTROL_PLANE_FIRST if rotates_cas else Order.TOGETHER
