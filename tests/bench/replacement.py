"""Measure the time from killing a control plane node until its replacement is ready."""

import time
from collections.abc import Callable, Sequence
from functools import partial
from itertools import cycle, islice

from kube_ha.local.clients.faults import Faults
from kube_ha.local.cloud.view import MachineView
from kube_ha.node.base.messages import describe_phase
from kube_ha.node.base.waiting import attempts
from kube_ha.operations.base.refused import RefusedError

POLL_SECONDS = 0.1
TIMEOUT_SECONDS = 300.0


def measure(faults: Faults, runs: int) -> list[float]:
    """Kill the control plane nodes in turn and return the seconds until each replacement was ready.

    Raises:
        RefusedError: The machines did not become ready in time, before or after a kill.
    """
    views = wait_for_machines(faults.machines, all_ready)
    masters = [view for view in views if view.role == "master"]
    seconds = []
    for master in islice(cycle(masters), runs):
        before = next(view for view in faults.machines() if view.machine == master.machine)
        started = time.monotonic()
        faults.kill(master.machine)
        wait_for_machines(faults.machines, partial(is_replaced, old=before))
        seconds.append(time.monotonic() - started)
        wait_for_machines(faults.machines, all_ready)
    return seconds


def all_ready(views: Sequence[MachineView]) -> bool:
    return bool(views) and all(view.ready for view in views)


def is_replaced(views: Sequence[MachineView], old: MachineView) -> bool:
    return any(view.machine == old.machine and view.incarnation > old.incarnation and view.ready for view in views)


def wait_for_machines(
    list_machines: Callable[[], list[MachineView]], condition: Callable[[list[MachineView]], bool]
) -> list[MachineView]:
    for _ in attempts(TIMEOUT_SECONDS, POLL_SECONDS):
        if condition(views := list_machines()):
            return views
    details = "; ".join(
        f"{view.machine}: {describe_phase(view.phase, view.message)}" for view in views if not view.ready
    )
    raise RefusedError(
        f"machines are not ready after {TIMEOUT_SECONDS:.0f} s:"
        f" {details or 'no machines found. Run `kube-ha up` first'}"
    )
