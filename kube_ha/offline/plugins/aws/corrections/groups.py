"""Patches that keep Auto Scaling groups at their desired size.

moto's groups ignore lifecycle hooks and do not replace stopped or unhealthy instances.

A group starts to terminate an instance and launches the replacement at the same time ("terminate and launch"), so both
run while a hook holds the old instance. AWS does this when the instance maintenance policy is 0% and 100%, and with any
policy when a caller requests the termination.
"""

import logging
import threading
import time
from typing import Any, Final

from moto.autoscaling.models import AutoScalingBackend, FakeAutoScalingGroup, autoscaling_backends
from moto.core.exceptions import ServiceException

from kube_ha.offline.plugins.aws.corrections import hooks, machines, refreshing, targets
from kube_ha.offline.plugins.aws.corrections.hooks import IN_SERVICE, PENDING, STAYING
from kube_ha.offline.plugins.aws.corrections.launching import launch
from kube_ha.offline.plugins.aws.corrections.replacing import correct

CHECK_SECONDS: Final = 0.5

log = logging.getLogger(__name__)
turn = threading.RLock()
"""Lock for changes to groups. Each request runs in its own thread."""


def settle(group: Any) -> None:
    with turn:
        for state in group.instance_states:
            if state.lifecycle_state == PENDING:
                hooks.admit(group, state)
            if state.lifecycle_state in STAYING and not well(state):
                state.health_status = "Unhealthy"
                hooks.begin(group, state)
            if state.lifecycle_state not in STAYING:
                hooks.proceed(group, state)
        group.instance_states = [state for state in group.instance_states if state.instance.state != "terminated"]
        for state in surplus(group):
            hooks.begin(group, state)
            hooks.proceed(group, state)
        refreshing.retire(group, serving(group))
        for _ in range(wanted(group) - len(staying(group))):
            group.instance_states.append(hooks.arrive(group, launch(group)))
        for state in serving(group):
            targets.register(group, state.instance.id)


def well(state: Any) -> bool:
    return bool(state.instance.state == "running" and state.health_status == "Healthy")


def serving(group: Any) -> list[Any]:
    return [state for state in group.instance_states if state.lifecycle_state == IN_SERVICE]


def staying(group: Any) -> list[Any]:
    return [state for state in group.instance_states if state.lifecycle_state in STAYING]


def surplus(group: Any) -> list[Any]:
    """Return the instances that exceed the group's size: pending first, then oldest. Skip protected instances."""
    unprotected = [state for state in staying(group) if not state.protected_from_scale_in]
    unprotected.sort(key=lambda state: state.lifecycle_state != PENDING)
    return unprotected[: max(0, len(staying(group)) - wanted(group))]


def wanted(group: Any) -> int:
    """Return the desired capacity, plus one during an instance refresh."""
    return int(group.desired_capacity) + refreshing.more(group, serving(group))


def settle_all() -> None:
    for account in list(autoscaling_backends.values()):
        for backend in list(account.values()):
            for group in list(backend.autoscaling_groups.values()):
                try:
                    settle(group)
                except ServiceException as error:
                    log.warning("%s: %s", group.name, error)


def watch() -> None:
    """Reconcile all groups in a background thread until the process exits."""

    def loop() -> None:
        while True:
            time.sleep(CHECK_SECONDS)
            machines.finish()
            settle_all()

    threading.Thread(target=loop, daemon=True).start()


@correct(FakeAutoScalingGroup)
def set_desired_capacity(self: Any, new_capacity: int | None) -> None:
    self.desired_capacity = self.min_size if new_capacity is None else new_capacity
    settle(self)


@correct(AutoScalingBackend)
def notify_terminate_instances(self: Any, instance_ids: list[str]) -> None:
    for group in list(self.autoscaling_groups.values()):
        settle(group)
