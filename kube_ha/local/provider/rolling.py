"""Choose the next worker for a rolling replacement. Workers have no agent, so the cloud replaces them."""

from collections.abc import Sequence

from kube_ha.local.provider.keeper import POWERING_OFF
from kube_ha.local.provider.specs import WORKER
from kube_ha.local.provider.view import MachineView


def next_outdated(machines: Sequence[MachineView]) -> str | None:
    """Return the next worker to replace with its group's new template, or None if no worker can be replaced now.

    Machines with an agent are updated first, because a kubelet must not be newer than the API server and a drain needs
    an API server. The previous replacement must be ready before the next starts, so a broken template affects only one
    worker.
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


def is_outdated(machine: MachineView) -> bool:
    return machine.template != machine.desired_template
