"""The `failover` step: install the service that moves this node's clients away from a failed API server."""

from kube_ha.node.base.machine import Machine, Role
from kube_ha.node.base.step import Context, Step
from kube_ha.node.network import failover


class Failover(Step):
    """Agent step that installs the systemd service for API server failover. The service moves clients away from a
    failed API server. It runs separately, because pods also need failover while the agent is down.
    """

    name = "failover"

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER and machine.kubernetes.masters > 1

    def run(self, context: Context) -> None:
        changed = context.services.install(failover.UNIT, failover.service(context.machine.kubernetes.service_cidr))
        if changed and context.services.active(failover.UNIT):
            context.services.restart(failover.UNIT)
        context.services.start(failover.UNIT)
