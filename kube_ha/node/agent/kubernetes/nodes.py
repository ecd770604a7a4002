"""This machine's Node, and the Nodes of machines that will not come back."""

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any, Final

from kube_ha.node.health import NODE_GONE_SECONDS

CONTROL_PLANE: Final = "node-role.kubernetes.io/control-plane"

Node = Mapping[str, Any]


def name(node: Node) -> str:
    """The Node's name."""
    return str(node["metadata"]["name"])


def instance(node: Node) -> str:
    """The machine that it is of, as its cloud calls it; empty where the Node does not say."""
    return str(node["spec"].get("providerID", "")).rpartition("/")[2]


def pod_cidr(node: Node) -> str | None:
    """The part of the pod network that the controller manager gave it; None before."""
    cidr = node.get("spec", {}).get("podCIDR")
    return None if cidr is None else str(cidr)


def address(node: Node) -> str | None:
    """Its machine's address; None before its kubelet has reported one."""
    addresses = node.get("status", {}).get("addresses", ())
    return next((str(entry["address"]) for entry in addresses if entry["type"] == "InternalIP"), None)


def of_another_machine(node: Node, provider_id: str) -> bool:
    """Whether it is the Node of the machine that had this name before: what a Node says of its machine is for good.

    `provider_id`: of the machine; empty where no cloud controller asks for it.
    """
    return bool(provider_id) and node.get("spec", {}).get("providerID") != provider_id


def has_agent(node: Node) -> bool:
    """Whether an agent looks after its pod network: a master's; a worker joins without one."""
    return CONTROL_PLANE in node["metadata"].get("labels", {})


def version(node: Node) -> str:
    """Of its kubelet, such as v1.37.2."""
    return str(node["status"]["nodeInfo"]["kubeletVersion"])


def versions(found: Iterable[Node]) -> set[str]:
    """Of their kubelets."""
    return {version(node) for node in found}


def ready(node: Node) -> bool:
    """Whether its kubelet says that pods can run."""
    return _condition(node).get("status") == "True"


def why_not_ready(node: Node) -> str:
    """The kubelet's own words."""
    return str(_condition(node).get("message", "its kubelet has not reported"))


def lacks_network(node: Node) -> bool:
    """Whether its kubelet reports, and waits for a network plugin."""
    return "NetworkPluginNotReady" in why_not_ready(node)


def gone(found: Iterable[Node], keep: Iterable[str], now: datetime) -> list[str]:
    """Names of masters' Nodes that have been silent for so long that their machine is taken for gone.

    `keep`: names that a replacement takes over, whose Node is left for it with its pod CIDR. A machine that comes back
    after all finds its Node missing and registers anew.
    """
    kept = set(keep)
    return [
        name(node)
        for node in found
        if has_agent(node) and name(node) not in kept and _silent_seconds(node, now) > NODE_GONE_SECONDS
    ]


def _condition(node: Node) -> Mapping[str, Any]:
    conditions = node.get("status", {}).get("conditions", ())
    return next((condition for condition in conditions if condition["type"] == "Ready"), {})


def _silent_seconds(node: Node, now: datetime) -> float:
    # The node controller sets Unknown, and when, once the kubelet's lease is not renewed any more.
    return unready_seconds(node, now) if _condition(node).get("status") == "Unknown" else 0


def unready_seconds(node: Node, now: datetime) -> float:
    """How long it has not been ready; 0 for one that has never reported."""
    condition = _condition(node)
    if not condition or ready(node):
        return 0
    since = datetime.fromisoformat(condition["lastTransitionTime"].replace("Z", "+00:00"))
    return (now - since).total_seconds()
