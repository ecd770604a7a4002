"""The step `ended-workers`: what was on a worker that EC2 has terminated goes elsewhere at once.

Kubernetes does not ask whether a silent machine might still run. It keeps the pods' addresses in Services for up to two
minutes, and their volumes attached for six more.
"""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from kube_ha.node.agent.base.background import Looking
from kube_ha.node.agent.base.kubectl import Kubectl, local
from kube_ha.node.agent.base.reader import Reader
from kube_ha.node.agent.cloud import Ended
from kube_ha.node.agent.kubernetes import nodes
from kube_ha.node.agent.kubernetes.unready_workers import acting
from kube_ha.node.agent.step import Context
from kube_ha.node.boot.machine import Machine

ATTACHMENTS: Final = "/apis/storage.k8s.io/v1/volumeattachments"
INSTANCE: Final = "csi.alpha.kubernetes.io/node-id"
"""Annotation by which a driver names the machine that has a volume."""

Attachment = Mapping[str, Any]


def attached_to(attachment: Attachment) -> str:
    """The instance that has a volume; empty where its driver does not say."""
    return str(attachment["metadata"].get("annotations", {}).get(INSTANCE, ""))


class EndedWorkers(Looking):
    """One control plane node does it."""

    name = "ended-workers"
    pause_seconds = 10.0

    def applies(self, machine: Machine) -> bool:
        return super().applies(machine) and machine.platform.remembers_ended_machines

    def look(self, context: Context) -> None:
        assert isinstance(context.cloud, Ended)  # noqa: S101 - by `applies`
        reader = Reader(context)
        found = reader.items("/api/v1/nodes")
        if acting(found) != context.machine.name:
            return
        workers = {nodes.name(node): nodes.instance(node) for node in found if not nodes.has_agent(node)}
        attachments = reader.items(ATTACHMENTS)
        asked = {*workers.values(), *map(attached_to, attachments)} - {""}
        if asked and (ended := context.cloud.terminated(asked)):
            gone = {name for name, machine in workers.items() if machine in ended}
            left = [one for one in attachments if attached_to(one) in ended]
            # The cloud's controller manager may have deleted the Node, and its pods stay for a minute more.
            deleted = {one["spec"]["nodeName"] for one in left} - {nodes.name(node) for node in found}
            take_over(local(context), gone, gone | deleted, left)
            context.log(self.name, f"{', '.join(sorted(gone | deleted))} ended: pods and volumes go elsewhere")


def take_over(kubectl: Kubectl, gone: Iterable[str], pods_of: Iterable[str], left: Iterable[Attachment]) -> None:
    """Delete what keeps pods from starting on other machines: their Nodes, themselves, attachments of volumes. In this
    order: pods would be scheduled to a Node again that is still there, and its volumes be attached again."""
    for name in gone:
        kubectl("delete", "node", name, "--ignore-not-found", "--wait=false")
    for name in pods_of:
        on_it = ("--all-namespaces", f"--field-selector=spec.nodeName={name}")
        kubectl("delete", "pods", *on_it, "--grace-period=0", "--force", "--wait=false")
    for one in left:
        kubectl("delete", "volumeattachment", one["metadata"]["name"], "--ignore-not-found", "--wait=false")
