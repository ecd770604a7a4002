"""End the pressure conditions that a rejected configuration leaves on a control plane node.

The kubelet keeps a condition such as MemoryPressure for five minutes after its cause has gone. Until then the node
refuses pods, so the application checks could not guard the next change. A restarted kubelet measures again.
"""

from contextlib import suppress
from typing import Final

from kube_ha.node.base.machine import Role
from kube_ha.node.base.step import Context
from kube_ha.node.base.waiting import wait_until_empty
from kube_ha.node.configuration import Part
from kube_ha.node.configuration.trial import Apply
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.kubectl import ReadError, local_kubectl

REPORT_SECONDS: Final = 15.0
"""Longest wait for the Node's new status. The kubelet looks for changes every 10 s."""
POLL_SECONDS: Final = 0.5


def conditions(context: Context) -> list[str]:
    with suppress(ReadError):
        node = local_kubectl(context).read(f"/api/v1/nodes/{context.machine.name}") or {}
        return [kind for kind in nodes.PRESSURES if nodes.condition_status(node, kind) == "True"]
    return []


def clear(context: Context, apply: Apply) -> None:
    """Restart the kubelet if this machine's Node reports pressure. The kubelet reports a real shortage again."""
    if context.machine.role is not Role.MASTER or not (found := conditions(context)):
        return
    context.log("configuration", f"restarting the kubelet, which still reports {', '.join(found)} after the rollback")
    if (error := apply(context, Part.KUBELET, testing=False)) is not None:
        context.log("configuration", f"the kubelet is unhealthy after its restart: {error}")
    wait_until_empty(lambda: conditions(context), REPORT_SECONDS, POLL_SECONDS)
