"""Auto Scaling groups that keep their size: moto's own know no hooks, and no instance that stops or falls ill.

A group begins to end an instance and launches its successor at the same time ("terminate and launch"), so that both run
while a hook holds the old one. AWS does so with an instance maintenance policy of 0 and 100 %, and, whatever the
policy, when somebody asks for an instance's end.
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
"""The lock for changing groups: requests come in threads of their own."""


def settle(group: Any) -> None:
    """Bring a group nearer to what it should be."""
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
    """Instances that a group has too many: pending ones, then the oldest, those that are protected left out."""
    free = [state for state in staying(group) if not state.protected_from_scale_in]
    free.sort(key=lambda state: state.lifecycle_state != PENDING)
    return free[: max(0, len(staying(group)) - wanted(group))]


def wanted(group: Any) -> int:
    """How many instances a group has to have now."""
    return int(group.desired_capacity) + refreshing.more(group, serving(group))


def settle_all() -> None:
    """Settle every group there is."""
    for account in list(autoscaling_backends.values()):
        for backend in list(account.values()):
            for group in list(backend.autoscaling_groups.values()):
                try:
                    settle(group)
                except ServiceException as error:
                    log.warning("%s: %s", group.name, error)


def watch() -> None:
    """Keep all groups settled, for as long as this process lives."""

    def look() -> None:
        while True:
            time.sleep(CHECK_SECONDS)
            machines.finish()
            settle_all()

    threading.Thread(target=look, daemon=True).start()


@correct(FakeAutoScalingGroup)
def set_desired_capacity(self: Any, new_capacity: int | None) -> None:
    self.desired_capacity = self.min_size if new_capacity is None else new_capacity
    settle(self)


@correct(AutoScalingBackend)
def notify_terminate_instances(self: Any, instance_ids: list[str]) -> None:
    for group in list(self.autoscaling_groups.values()):
        settle(group)
