"""Helpers that read Node objects and find the Nodes of lost machines."""

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any, Final

from kube_ha.node.base.timeouts import NODE_GONE_SECONDS

CONTROL_PLANE: Final = "node-role.kubernetes.io/control-plane"
NETWORK_UNAVAILABLE: Final = "NetworkUnavailable"
PRESSURES: Final = {"MemoryPressure": "memory", "DiskPressure": "disk space", "PIDPressure": "process IDs"}
"""Maps each condition with which a kubelet evicts and refuses pods to the resource that is short."""

Node = Mapping[str, Any]


def name(node: Node) -> str:
    return str(node["metadata"]["name"])


def instance(node: Node) -> str:
    """Return the cloud's ID of the Node's machine, or "" if the Node has no provider ID."""
    return str(node["spec"].get("providerID", "")).rpartition("/")[2]


def pod_cidr(node: Node) -> str | None:
    """Return the Node's pod CIDR, or None if the controller manager has not assigned one yet."""
    cidr = node.get("spec", {}).get("podCIDR")
    return None if cidr is None else str(cidr)


def address(node: Node) -> str | None:
    """Return the Node's internal IP address, or None if the kubelet has not reported one yet."""
    addresses = node.get("status", {}).get("addresses", ())
    return next((str(entry["address"]) for entry in addresses if entry["type"] == "InternalIP"), None)


def belongs_to_another_machine(node: Node, provider_id: str) -> bool:
    """Return whether the Node belongs to a previous machine with the same name. A Node's provider ID is immutable.

    `provider_id` is this machine's ID, or "" on platforms without a cloud controller manager.
    """
    return bool(provider_id) and node.get("spec", {}).get("providerID") != provider_id


def has_agent(node: Node) -> bool:
    """Return whether the Node is a control plane node. Only those Nodes run the kube-ha agent; workers do not."""
    return CONTROL_PLANE in node["metadata"].get("labels", {})


def version(node: Node) -> str:
    """Return the kubelet version, such as v1.37.2."""
    return str(node["status"]["nodeInfo"]["kubeletVersion"])


def versions(all_nodes: Iterable[Node]) -> set[str]:
    return {version(node) for node in all_nodes}


def ready(node: Node) -> bool:
    return _condition(node).get("status") == "True"


def why_not_ready(node: Node) -> str:
    return str(_condition(node).get("message", "the kubelet has not reported its status"))


def lacks_network(node: Node) -> bool:
    return "NetworkPluginNotReady" in why_not_ready(node)


def lost_control_plane_nodes(
    all_nodes: Iterable[Node], keep: Iterable[str], now: datetime, desired_count: int | None = None
) -> list[str]:
    """Return the names of control plane Nodes that have been unreachable for more than `NODE_GONE_SECONDS`.

    If `desired_count` control plane Nodes are Ready, as after a scale-down, any other unreachable one is lost at once.

    Nodes in `keep` are excluded, because a replacement machine reuses the Node and its pod CIDR. If a machine does come
    back, it finds its Node missing and registers again.
    """
    kept, control_plane = set(keep), list(filter(has_agent, all_nodes))
    is_complete = desired_count is not None and sum(map(ready, control_plane)) >= desired_count
    limit = 0 if is_complete else NODE_GONE_SECONDS
    return [name(node) for node in control_plane if name(node) not in kept and _silent_seconds(node, now) > limit]


def condition_status(node: Node, kind: str) -> str | None:
    """Return the status of a Node's condition, such as "True", or None if the Node lacks the condition."""
    return _condition(node, kind).get("status")


def _condition(node: Node, kind: str = "Ready") -> Mapping[str, Any]:
    conditions = node.get("status", {}).get("conditions", ())
    return next((condition for condition in conditions if condition["type"] == kind), {})


def _silent_seconds(node: Node, now: datetime) -> float:
    # The node controller sets the status to Unknown, with a timestamp, when the kubelet stops renewing its lease.
    return unready_seconds(node, now) if _condition(node).get("status") == "Unknown" else 0


def unready_seconds(node: Node, now: datetime) -> float:
    """Return how long the Node has been NotReady, or 0 if it is Ready or has never reported."""
    condition = _condition(node)
    if not condition or ready(node):
        return 0
    since = datetime.fromisoformat(condition["lastTransitionTime"].replace("Z", "+00:00"))
    return (now - since).total_seconds()
