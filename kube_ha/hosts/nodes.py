"""Admit, drain, uncordon and delete Kubernetes Nodes, with the kubectl of a control plane host."""

import json
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime
from typing import Final

from kube_ha.hosts import lost
from kube_ha.hosts.fleet import Fleet
from kube_ha.hosts.session import Session
from kube_ha.hosts.ssh import HostError
from kube_ha.hosts.waiting import Reporter
from kube_ha.node.hosts.commands import drain_arguments
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.kubernetes.api.kubectl import as_json_list
from kube_ha.node.workers import bootstrap_token

DRAINED: Final = "kube-ha/drained-for-update"
"""Annotation on a Node that kube-ha has cordoned. A Node that the user has cordoned stays cordoned."""
DRAIN_SECONDS: Final = 600
APPLY: Final = ("apply", "--server-side", "--force-conflicts", "--validate=false", "--filename=-")


class HostApiError(ApiError, HostError):
    """kubectl failed on a host, or the host did not respond."""


def run_kubectl(session: Session, *arguments: str, stdin: str | None = None, timeout: float = 60) -> str:
    """Run kubectl on one control plane host. With its session bound, this function is a `Client`."""
    try:
        return str(session.call("kubectl", arguments=arguments, timeout=timeout, stdin=stdin or ""))
    except HostError as error:
        raise HostApiError(str(error)) from None


class Nodes:
    """The methods raise `HostApiError` if kubectl fails on every control plane host."""

    def __init__(self, fleet: Fleet) -> None:
        self._fleet = fleet

    def kubectl(self, *arguments: str, timeout: float = 30, stdin: str = "") -> str:
        errors = []
        for host in self._fleet.control_plane:
            try:
                return run_kubectl(self._fleet[host], *arguments, stdin=stdin, timeout=timeout)
            except HostError as error:
                errors.append(str(error))
                if arguments[0] == "drain":
                    break
        raise HostApiError("; ".join(errors))

    def all(self) -> dict[str, nodes.Node]:
        return {nodes.name(node): node for node in json.loads(self.kubectl("get", "nodes", "--output=json"))["items"]}

    def create_tokens(self, names: Iterable[str]) -> dict[str, str]:
        """Return a new bootstrap token for each Node name. A token cannot join under another name."""
        tokens = {name: bootstrap_token.generate() for name in names}
        expires = datetime.now(UTC) + bootstrap_token.LIFETIME
        secrets = [bootstrap_token.manifest(token, expires, name) for name, token in tokens.items()]
        self.kubectl(*APPLY, stdin=as_json_list(secrets))
        return tokens

    def refuse(self, names: Sequence[str]) -> None:
        """Keep the kubelets of exactly these names from registering."""
        self.kubectl(*APPLY, stdin=as_json_list(lost.manifests(names)))

    def drain(self, node: nodes.Node, reporter: Reporter) -> None:
        """Evict the Node's pods. A failure is only a warning, so that one pod cannot block an update."""
        name = nodes.name(node)
        reporter.progress(f"{name}: draining")
        try:
            self.evict(node)
        except HostError as error:
            reporter.warn(f"{name}: continuing with pods that were not evicted: {error}")

    def evict(self, node: nodes.Node, annotation: str = DRAINED) -> None:
        """Cordon the Node, and evict its pods. `annotation` records that kube-ha has cordoned it."""
        if not node["spec"].get("unschedulable"):
            self.kubectl("annotate", "node", nodes.name(node), f"{annotation}=true", "--overwrite")
        self.kubectl(*drain_arguments(nodes.name(node), DRAIN_SECONDS), timeout=DRAIN_SECONDS + 30)

    def undo_drain(self, node: nodes.Node, annotation: str = DRAINED) -> None:
        if annotation in node["metadata"].get("annotations", {}):
            patch = {"metadata": {"annotations": {annotation: None}}, "spec": {"unschedulable": None}}
            self.kubectl("patch", "node", nodes.name(node), "--type=merge", f"--patch={json.dumps(patch)}")

    def restart_failing_dns(self) -> None:
        """Delete the CoreDNS pods that keep exiting. A pod keeps the name servers that it got at its creation."""
        scope = ("--namespace=kube-system", "--selector=k8s-app=kube-dns")
        for pod in json.loads(self.kubectl("get", "pods", *scope, "--output=json"))["items"]:
            statuses = pod["status"].get("containerStatuses", ())
            if any(status["restartCount"] and not status["ready"] for status in statuses):
                self.kubectl("delete", "pod", pod["metadata"]["name"], scope[0], "--wait=false", "--ignore-not-found")

    def delete(self, name: str) -> None:
        self.kubectl("delete", "node", name, "--ignore-not-found", "--wait=false")
