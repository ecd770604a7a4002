"""Nodes of the local cloud's workers go with their machines, and no other Node does."""

from kube_ha.node.agent.kubernetes.departed import orphaned_nodes
from tests.support.agent.nodes import node


def test_only_a_node_whose_machine_is_gone_is_deleted() -> None:
    found = [
        node("master-1"),
        node("worker-1"),
        node("worker-general-1", providerID="local:///zone-a/i-old"),
        node("worker-general-2", providerID="local:///zone-a/i-new"),
        node("worker-3", providerID="aws:///eu-west-1a/i-old"),
    ]
    assert orphaned_nodes(found, {"i-new", "i-master"}) == ["worker-general-1"]
