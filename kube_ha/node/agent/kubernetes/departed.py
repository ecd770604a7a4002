"""The step `departed`: what was on workers whose machines are gone goes elsewhere, where the cloud has no controller
manager that would delete their Nodes.

Until then a new machine may not take the name, and Services lead to pods that do not run. Every master does it, without
an election: a deletion that comes second finds nothing.
"""

from collections.abc import Collection, Iterable

from kube_ha.node.agent.base.background import Looking
from kube_ha.node.agent.base.kubectl import local
from kube_ha.node.agent.cloud import Directory
from kube_ha.node.agent.kubernetes import nodes
from kube_ha.node.agent.kubernetes.ended_workers import take_over
from kube_ha.node.agent.step import Context
from kube_ha.node.boot.machine import Machine
from kube_ha.node.kubernetes.kubelet import LOCAL_PROVIDER


def departed(found: Iterable[nodes.Node], instances: Collection[str]) -> list[str]:
    """Names of Nodes that say by which machine of the local cloud they were made, and it is not there."""
    return [
        nodes.name(node)
        for node in found
        if str(node["spec"].get("providerID", "")).startswith(LOCAL_PROVIDER) and nodes.instance(node) not in instances
    ]


class Departed(Looking):
    """The API server is asked only when the cloud's machines are others than before: that is cheap to find out."""

    name = "departed"
    pause_seconds = 2.0

    def __init__(self) -> None:
        super().__init__()
        self._seen: set[str] = set()

    def applies(self, machine: Machine) -> bool:
        return super().applies(machine) and machine.platform.lists_machines

    def look(self, context: Context) -> None:
        assert isinstance(context.cloud, Directory)  # noqa: S101 - by `applies`
        instances = context.cloud.instances()
        if instances == self._seen:
            return
        kubectl = local(context)
        if gone := departed(kubectl.items("nodes"), instances):
            take_over(kubectl, gone, gone, ())
            context.log(self.name, f"{', '.join(gone)}: the machine is gone, and pods go elsewhere")
        self._seen = instances
