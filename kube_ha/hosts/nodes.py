"""Drain, uncordon and delete Kubernetes Nodes, with the kubectl of a control plane host."""

import json
from typing import Final

from kube_ha.hosts.fleet import Fleet
from kube_ha.hosts.ssh import HostError
from kube_ha.node.agent.kubernetes import nodes

DRAINED: Final = "kube-ha/drained-for-update"
"""Annotation on a Node that kube-ha has cordoned. A Node that the user has cordoned stays cordoned."""
DRAIN_SECONDS: Final = 600


class Nodes:
    """Every method raises `HostError`."""

    def __init__(self, fleet: Fleet) -> None:
        self._fleet = fleet

    def kubectl(self, *arguments: str, timeout: float = 30) -> str:
        errors = []
        for host in self._fleet.control_plane:
            try:
                return str(self._fleet[host].call("kubectl", arguments=arguments, timeout=timeout))
            except HostError as error:
                errors.append(str(error))
                if arguments[0] == "drain":
                    break
        raise HostError("; ".join(errors))

    def all(self) -> dict[str, nodes.Node]:
        return {nodes.name(node): node for node in json.loads(self.kubectl("get", "nodes", "--output=json"))["items"]}

    def drain(self, node: nodes.Node) -> None:
        name = nodes.name(node)
        if not node["spec"].get("unschedulable"):
            self.kubectl("annotate", "node", name, f"{DRAINED}=true", "--overwrite")
        options = ("--ignore-daemonsets", "--delete-emptydir-data", "--force", f"--timeout={DRAIN_SECONDS}s")
        self.kubectl("drain", name, *options, timeout=DRAIN_SECONDS + 30)

    def undo_drain(self, node: nodes.Node) -> None:
        if DRAINED in node["metadata"].get("annotations", {}):
            patch = {"metadata": {"annotations": {DRAINED: None}}, "spec": {"unschedulable": None}}
            self.kubectl("patch", "node", nodes.name(node), "--type=merge", f"--patch={json.dumps(patch)}")

    def delete(self, name: str) -> None:
        self.kubectl("delete", "node", name, "--ignore-not-found", "--wait=false")
