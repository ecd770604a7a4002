"""Choose the next worker to replace in a rolling update.

Workers do not run the kube-ha agent, so they cannot request their own replacement. The local cloud replaces them.
"""

from collections.abc import Sequence

from kube_ha.local.cloud.keeper import POWERING_OFF
from kube_ha.local.cloud.specs import WORKER
from kube_ha.local.cloud.view import MachineView
from kube_ha.node.base.timeouts import LAUNCH_SECONDS, OUTDATED_LAUNCH_SECONDS


def next_outdated(machines: Sequence[MachineView]) -> str | None:
    """Return the name of the next outdated worker to replace, or None if no worker can be replaced now.

    Workers are updated after all other machines. A kubelet must not be newer than the API server, and a drain needs an
    API server. Each new worker must be ready before the next one is replaced. A broken configuration therefore affects
    only one worker.
    """
    workers = [view for view in machines if view.rolling]
    if any(view.up_since is None or view.phase == POWERING_OFF for view in workers):
        return None
    outdated = [view for view in workers if is_outdated(view)]
    control_plane = [view for view in machines if view.role != WORKER]
    if any(is_outdated(view) for view in control_plane):
        return None
    if any(not view.ready for view in [*control_plane, *workers] if view not in outdated):
        return None
    # Prefer a worker that is not ready, because replacing it costs no capacity.
    return min(((view.ready, view.machine) for view in outdated), default=(True, None))[1]


def never_started(machines: Sequence[MachineView], now: float, factor: float = 1) -> list[str]:
    """Return the machines whose agent has not started, and the workers that have not joined a working cluster."""
    can_join = all(view.ready for view in machines if view.role != WORKER)
    return [
        view.machine
        for view in machines
        if view.phase == "running" and not view.ready and not view.cuts and view.up_since is not None
        if view.role != WORKER or (view.rolling and can_join)
        if now - view.up_since > factor * (OUTDATED_LAUNCH_SECONDS if is_outdated(view) else LAUNCH_SECONDS)
    ]


def is_outdated(machine: MachineView) -> bool:
    return machine.template != machine.desired_template
