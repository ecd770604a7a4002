"""Describe the cluster under test, and choose the Nodes to test. This module does no I/O."""

import random
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain, zip_longest
from typing import Any, Final

from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL, ZONE_LABEL
from kube_ha.node.verify.results import Check

SAMPLE: Final = 10
PATIENCE_SECONDS: Final = 45.0
"""Time without any progress after which a check fails. A new scheduler can wait 24 s for its Lease."""

POOL_LABELS: Final = (
    nodes.CONTROL_PLANE, GROUP_LABEL, ZONE_LABEL,
    "eks.amazonaws.com/nodegroup", "kubernetes.azure.com/agentpool", "cloud.google.com/gke-nodepool",
)  # fmt: skip
"""Labels that tell kinds of Nodes apart. A sample has as many kinds as possible."""
CORDON: Final = "node.kubernetes.io/unschedulable"
SYSTEM_TAINTS: Final = ("node.kubernetes.io/", "node.cloudprovider.kubernetes.io/")
"""Prefixes of the taints with which Kubernetes marks an unhealthy or starting Node."""


@dataclass(frozen=True, kw_only=True)
class Target:
    image: str = ""
    """Container image with `python3`. If empty, the pods run the Python that kube-ha's nodes have, and pull nothing."""
    own_network: bool = True
    """Whether kube-ha provides the pod network. Otherwise a Node may have no network plugin yet."""
    enforces_policies: bool = True
    """Whether NetworkPolicies are known to be enforced. Otherwise a policy without effect is no failure."""
    volume_size: str = "1Gi"
    skipped: Collection[Check] = ()
    nodes: Sequence[str] = ()
    """Nodes to test even if they are tainted or cordoned. The other Nodes fill the sample."""
    excluded: Mapping[str, str] = field(default_factory=dict)
    """Maps the names of Nodes that must not be tested to the reason."""
    sample: int = SAMPLE
    api_server: str = ""
    """Address of one API server that pods must reach directly, besides through the `kubernetes` Service."""
    dns_domain: str = ""
    """The cluster's DNS domain, if the API server's certificate must have the Service's full name."""
    patience_seconds: float = PATIENCE_SECONDS
    is_on_this_host: bool = False
    """Whether the machines share the CPUs of the host that runs the checks."""


def user_taints(node: nodes.Node) -> list[Mapping[str, Any]]:
    """Return the taints with which a user keeps pods off a Node."""
    return [
        taint
        for taint in node["spec"].get("taints", ())
        if taint["effect"] != "PreferNoSchedule"
        and taint["key"] != nodes.CONTROL_PLANE
        and (taint["key"] == CORDON or not taint["key"].startswith(SYSTEM_TAINTS))
    ]


def exclusion(node: nodes.Node, target: Target) -> str:
    """Return the deliberate choice that keeps test pods off a Node, or an empty string."""
    name = nodes.name(node)
    if name in target.excluded:
        return target.excluded[name]
    if node["metadata"].get("labels", {}).get("kubernetes.io/os", "linux") != "linux":
        return "the node does not run Linux"
    if not target.own_network and nodes.lacks_network(node):
        return "no network plugin is installed yet"
    if name not in target.nodes and (taints := user_taints(node)):
        reason = "is cordoned" if taints[0]["key"] == CORDON else f"has the taint {taints[0]['key']}"
        return f"the node {reason}. To test it anyway, name it with --node"
    return ""


def choose(all_nodes: Sequence[nodes.Node], target: Target) -> list[nodes.Node]:
    """Return the Nodes that the target names, and a random sample of the others that covers all pools and zones."""
    usable = [node for node in all_nodes if not exclusion(node, target)]
    named = [node for node in usable if nodes.name(node) in target.nodes]
    kinds: dict[tuple[Any, ...], list[nodes.Node]] = defaultdict(list)
    for node in random.sample(usable, len(usable)):
        # The Nodes beside a named Node only serve as its peers.
        if nodes.name(node) not in target.nodes and (nodes.ready(node) or not target.nodes):
            labels = node["metadata"].get("labels", {})
            kinds[tuple(labels.get(label) for label in POOL_LABELS)].append(node)
    others = [node for node in chain.from_iterable(zip_longest(*kinds.values())) if node]
    return [*named, *sorted(others[: max(0, target.sample - len(named))], key=nodes.name)]
