"""The `unready-workers` step: replace a worker whose machine is running but whose Node stays NotReady.

Clouds replace dead machines, but consider a machine with a failed kubelet or disk healthy. The first Ready control
plane node replaces one worker at a time. Nothing is replaced while many workers are NotReady, because new machines
would probably have the same problem.
"""

from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import Final

from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.cloud import WorkerGroups, find_machines
from kube_ha.node.base.machine import Machine
from kube_ha.node.base.step import Context, StepError
from kube_ha.node.kubernetes.api import node_watch, nodes
from kube_ha.node.kubernetes.api.kubectl import ReadError
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL

UNREADY_TIMEOUT_SECONDS: Final = 600.0
"""Time that a worker's Node may be NotReady before the worker is replaced. It is long enough for a reboot or a manual
kubelet upgrade.
"""
MAX_UNREADY_FRACTION: Final = 0.2
"""Fraction of NotReady workers above which automatic replacement stops. A single NotReady worker is always replaced."""


def next_to_replace(all_nodes: Sequence[nodes.Node], now: datetime, *, own_plugin: bool = False) -> nodes.Node | None:
    """Return the worker Node that has been NotReady for too long and should be replaced next, or None.

    Only uncordoned Nodes in worker groups qualify. `own_plugin` is True if the user installs the CNI plugin. Nodes
    waiting for that plugin are then skipped, because a new machine would wait too.
    """
    workers = [node for node in all_nodes if GROUP_LABEL in node["metadata"].get("labels", {})]
    unready = [node for node in workers if not nodes.ready(node)]
    if len(unready) > max(1, MAX_UNREADY_FRACTION * len(workers)):
        return None
    unready_for = {nodes.name(node): nodes.unready_seconds(node, now) for node in unready}
    overdue = [
        node
        for node in unready
        if unready_for[nodes.name(node)] > UNREADY_TIMEOUT_SECONDS
        and not node["spec"].get("unschedulable")
        and not (own_plugin and nodes.lacks_network(node))
    ]
    return max(overdue, key=lambda node: unready_for[nodes.name(node)], default=None)


def responsible_node(all_nodes: Sequence[nodes.Node]) -> str | None:
    """Return the name of the control plane node that handles failed workers, or None.

    The Ready control plane node with the alphabetically first name is chosen. If none is Ready, a node that only lacks
    the user's network plugin is chosen.
    """
    running = (node for node in filter(nodes.has_agent, all_nodes) if nodes.ready(node) or nodes.lacks_network(node))
    return min(((not nodes.ready(node), nodes.name(node)) for node in running), default=(True, None))[1]


class UnreadyWorkers(PeriodicStep):
    """Agent step that replaces workers that stay NotReady. It requests each replacement only once, because a machine
    can take minutes to terminate.
    """

    name = "unready-workers"
    pause_seconds = 30.0

    def __init__(self) -> None:
        super().__init__()
        self._requested: set[str] = set()

    def applies(self, machine: Machine) -> bool:
        return super().applies(machine) and machine.platform.replaces_workers

    def look(self, context: Context) -> None:
        # Other steps report an API server that is down. A warning from here would outlast its restart by 30 s.
        with suppress(ReadError):
            self._replace_one(context)

    def _replace_one(self, context: Context) -> None:
        assert isinstance(context.cloud, WorkerGroups)  # noqa: S101 - by `applies`
        all_nodes = node_watch.known_nodes(context)
        self._requested &= set(map(nodes.instance, all_nodes))
        # The watched Nodes may be outdated, so confirm the choice before terminating a machine.
        if (
            self._choose(context, all_nodes) is None
            or (node := self._choose(context, node_watch.list_nodes(context))) is None
        ):
            return
        name = nodes.name(node)
        if (machine := find_machines(context.cloud, [name]).get(name)) and machine.id != nodes.instance(node):
            raise StepError(
                f"{name} was not replaced, because its Node names the instance {nodes.instance(node)} instead of"
                f" {machine.id}. Delete that Node"
            )
        context.cloud.replace_worker(nodes.instance(node))
        self._requested.add(nodes.instance(node))
        context.log(self.name, f"replacing {name}: {nodes.why_not_ready(node)}")

    def _choose(self, context: Context, all_nodes: Sequence[nodes.Node]) -> nodes.Node | None:
        if responsible_node(all_nodes) != context.machine.name:
            return None
        node = next_to_replace(all_nodes, datetime.now(UTC), own_plugin=not context.machine.kubernetes.pod_network)
        return None if node is None or nodes.instance(node) in self._requested else node
