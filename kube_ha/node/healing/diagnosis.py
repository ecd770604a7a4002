"""The `diagnosis` step: name the causes of common failures within seconds, even while a later step is stuck."""

from typing import Final

from kube_ha.node.base.background import Background
from kube_ha.node.base.machine import Machine, Role
from kube_ha.node.base.step import Context, Step
from kube_ha.node.base.store_clock import store_time
from kube_ha.node.healing.clock import ClockCheck
from kube_ha.node.healing.exits import Exits
from kube_ha.node.healing.healing import check_disks
from kube_ha.node.healing.unreadable_objects import CHECK_SECONDS, UnreadableObjects
from kube_ha.node.kubernetes import stray_manifests
from kube_ha.node.overload.busy_pods import BusyPods
from kube_ha.node.overload.memory_kills import MemoryKills

ROUND_SECONDS: Final = 2.0


class Diagnosis(Step):
    name = "diagnosis"

    def __init__(self) -> None:
        self._threads: list[Background] = []

    def applies(self, machine: Machine) -> bool:
        return machine.role is not Role.BALANCER

    def run(self, context: Context) -> None:
        exits, clock = Exits(), ClockCheck(store_time)
        kills, pods, unreadable = MemoryKills(), BusyPods(), UnreadableObjects()

        def check_machine() -> None:
            check_disks(context)
            exits.check(context)
            kills.check(context)
            if context.machine.role is Role.MASTER:
                pods.check(context)
                stray_manifests.check(context)

        # Requests to the bucket and the API can hang, so those checks have their own threads.
        objects = Background(context, "unreadable-objects", lambda: unreadable.check(context), CHECK_SECONDS)
        self._threads = self._threads or [
            *([objects] if context.machine.role is Role.MASTER else []),
            Background(context, self.name, check_machine, ROUND_SECONDS),
            Background(context, "clock-check", lambda: clock.check(context), ROUND_SECONDS),
        ]
        for thread in self._threads:
            thread.start()
