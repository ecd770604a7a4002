"""The step `unready-workers`: a worker whose machine runs and whose Node is not ready is replaced by its group.

Clouds replace a machine that is dead; one whose kubelet or disk has failed is well to them, for ever. The first of the
control plane nodes that are ready does it, one worker at a time, and none while many are unready: that has a cause
which new machines would share.
"""

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Final

from kube_ha.node.agent.base.background import Looking
from kube_ha.node.agent.base.reader import Reader
from kube_ha.node.agent.cloud import WorkerGroups
from kube_ha.node.agent.kubernetes import nodes
from kube_ha.node.agent.step import Context
from kube_ha.node.boot.machine import Machine
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL

PATIENCE_SECONDS: Final = 600.0
"""A machine that restarts, or a kubelet that is upgraded by hand, is back before."""
MOST_SHARE: Final = 0.2
"""Of a cluster's workers. One may always be unready."""


def due(found: Sequence[nodes.Node], now: datetime, *, own_plugin: bool = False) -> nodes.Node | None:
    """The worker that is to be replaced: of a group, unready for too long, and not cordoned by whoever looks at it.

    `own_plugin`: the user installs the network plugin, for which a new machine would wait too.
    """
    workers = [node for node in found if GROUP_LABEL in node["metadata"].get("labels", {})]
    unready = [node for node in workers if not nodes.ready(node)]
    if len(unready) > max(1, MOST_SHARE * len(workers)):
        return None
    waiting = {nodes.name(node): nodes.unready_seconds(node, now) for node in unready}
    over = [
        node
        for node in unready
        if waiting[nodes.name(node)] > PATIENCE_SECONDS
        and not node["spec"].get("unschedulable")
        and not (own_plugin and nodes.lacks_network(node))
    ]
    return max(over, key=lambda node: waiting[nodes.name(node)], default=None)


def acting(found: Sequence[nodes.Node]) -> str | None:
    """The control plane node that replaces workers now."""
    return min((nodes.name(node) for node in found if nodes.has_agent(node) and nodes.ready(node)), default=None)


class UnreadyWorkers(Looking):
    """Asks for each machine once: it may take minutes to end."""

    name = "unready-workers"
    pause_seconds = 30.0

    def __init__(self) -> None:
        super().__init__()
        self._asked: set[str] = set()

    def applies(self, machine: Machine) -> bool:
        return super().applies(machine) and machine.platform.replaces_workers

    def look(self, context: Context) -> None:
        assert isinstance(context.cloud, WorkerGroups)  # noqa: S101 - by `applies`
        found = Reader(context).items("/api/v1/nodes")
        if acting(found) != context.machine.name:
            return
        node = due(found, datetime.now(UTC), own_plugin=not context.machine.kubernetes.pod_network)
        if node is None or (instance := nodes.instance(node)) in self._asked:
            return
        context.cloud.replace_worker(instance)
        self._asked.add(instance)
        context.log(self.name, f"{nodes.name(node)} is replaced: {nodes.why_not_ready(node)}")
