"""Decide whether to wait, restart or replace the machine when a component is unhealthy. This module does no I/O.

systemd and the kubelet's liveness probes repair components first. This module covers the failures that they miss. It
uses a grace period, exponential back-off and a restart limit, so that it never makes an outage worse.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from kube_ha.node.base.timeouts import START_SECONDS


class Part(StrEnum):
    """Component of a control plane node that runs as a separate process."""

    CONTAINERD = "containerd"
    KUBELET = "kubelet"
    API_SERVER = "kube-apiserver"
    CONTROLLER_MANAGER = "kube-controller-manager"
    SCHEDULER = "kube-scheduler"

    @property
    def needs_etcd(self) -> bool:
        """Whether the component is always unhealthy while etcd has no quorum."""
        return self in {Part.API_SERVER, Part.CONTROLLER_MANAGER, Part.SCHEDULER}


class Remedy(StrEnum):
    WAIT = "wait"
    RESTART = "restart"
    REPLACE = "replace"


GRACE_SECONDS: Final[Mapping[Part, float]] = {
    # systemd restarts these one second after they exit, so only hangs need handling here.
    Part.CONTAINERD: 60,
    Part.KUBELET: 60,
    # Liveness probes restart a container after eight failures, 10 to 15 s apart, and the new container may start
    # slowly.
    Part.API_SERVER: START_SECONDS + 120,
    Part.CONTROLLER_MANAGER: START_SECONDS + 120,
    Part.SCHEDULER: START_SECONDS + 120,
}
"""Seconds that each component must be unhealthy before the agent restarts it."""

INITIAL_BACKOFF_SECONDS: Final = 120.0
"""Wait between the agent's first and second restart of an unhealthy component.

The wait doubles with each further restart within `WINDOW_SECONDS`.
"""

WINDOW_SECONDS: Final = 3600.0
MAX_RESTARTS: Final = 3
"""Maximum number of restarts of one component within `WINDOW_SECONDS`. After that, the machine is replaced instead."""

OWN_REPLACEMENT_SECONDS: Final = 6 * 3600.0
"""Minimum time between two replacements of the same unhealthy machine.

If the first replacement did not fix the problem, an immediate second replacement is unlikely to fix it.
"""

OTHERS_REPLACEMENT_SECONDS: Final = 3600.0
"""Minimum time between replacing one unhealthy machine and replacing another.

Without this limit, a fault that affects all machines would get them all replaced.
"""


@dataclass(frozen=True)
class Decision:
    remedy: Remedy
    reason: str


def decide(
    part: Part, unhealthy_seconds: float, restarts: Sequence[float], *, etcd_serves: bool, is_overloaded: bool = False
) -> Decision:
    """Return the remedy for an unhealthy component.

    Args:
        part: The unhealthy component.
        unhealthy_seconds: How long the component has been continuously unhealthy.
        restarts: Seconds since each restart by the agent.
        etcd_serves: Whether etcd has quorum.
        is_overloaded: Whether a client or the stored data overloads the machine.
    """
    if part.needs_etcd and (is_overloaded or not etcd_serves):
        cause = "the machine is overloaded" if etcd_serves else "etcd has no quorum"
        return Decision(
            Remedy.WAIT, f"the agent does not restart this component, because {cause} and a restart would not help"
        )
    grace_seconds = GRACE_SECONDS[part]
    recent = sorted(age for age in restarts if age < WINDOW_SECONDS)
    if unhealthy_seconds < grace_seconds:
        return Decision(
            Remedy.WAIT,
            f"the component has been unhealthy for {unhealthy_seconds:.0f} s. The agent waits"
            f" {grace_seconds:.0f} s before it acts, so that systemd or the kubelet can repair the component"
            " first",
        )
    if not recent:
        return Decision(Remedy.RESTART, f"unhealthy for {unhealthy_seconds:.0f} s")
    backoff_seconds = INITIAL_BACKOFF_SECONDS * 2 ** (len(recent) - 1)
    if recent[0] < max(backoff_seconds, grace_seconds):
        return Decision(
            Remedy.WAIT,
            f"the agent restarted the component {recent[0]:.0f} s ago, and waits at least"
            f" {backoff_seconds:.0f} s between restarts",
        )
    if len(recent) < MAX_RESTARTS:
        return Decision(
            Remedy.RESTART, f"the component is unhealthy again after {len(recent)} restart(s) in the last hour"
        )
    return Decision(Remedy.REPLACE, f"still unhealthy after {len(recent)} restarts within an hour")


def replacement_blocker(own: float | None, others: Mapping[str, float]) -> str | None:
    """Return the reason why an unhealthy machine must not be replaced now, or None.

    Args:
        own: Seconds since this machine was last replaced for being unhealthy, or None if it never was.
        others: The same value for each of the cluster's other machines, by name.
    """
    if own is not None and own < OWN_REPLACEMENT_SECONDS:
        return (
            f"this machine was already replaced {own / 60:.0f} minutes ago and is still unhealthy. Check its"
            " log with `kube-ha logs`"
        )
    for name, age in sorted(others.items()):
        if age < OTHERS_REPLACEMENT_SECONDS:
            return (
                f"the machine {name} was replaced {age / 60:.0f} minutes ago, and now this machine is"
                " unhealthy too. These two failures within an hour may have a common cause. Look for a"
                " dependency that both machines share"
            )
    return None
