"""The `keepsakes` step: store the recovery keys and the cluster inventory next to the snapshots.

Every control plane node checks both once an hour. The step uses the object store's clock, because a local clock that is
far ahead would delete every inventory and lock the keys for years.
"""

from typing import Final

from kube_ha.node.agent.backup import cluster_inventory, recovery_keys
from kube_ha.node.agent.base.background import Background
from kube_ha.node.agent.base.store_clock import store_time
from kube_ha.node.agent.step import Context, Step
from kube_ha.node.boot.machine import Machine, Role

ROUND_SECONDS: Final = 3600.0


class RecoveryData(Step):
    """The step that stores the recovery keys monthly and the inventory daily. Conditional writes prevent duplicates."""

    name = "keepsakes"

    def __init__(self) -> None:
        self._background: Background | None = None

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER

    def run(self, context: Context) -> None:
        if self._background is None:
            self._background = Background(context, self.name, lambda: self.round(context), ROUND_SECONDS)
            self._background.start()

    def round(self, context: Context) -> None:
        now = store_time(context)
        if (key := recovery_keys.store_recovery_keys(context, now)) is not None:
            context.log(self.name, f"stored the encrypted recovery keys at {key}")
        if cluster_inventory.store_inventory(context, now):
            context.log(self.name, f"stored the cluster inventory for {cluster_inventory.utc_date(now)}")
