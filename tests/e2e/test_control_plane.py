"""A new production stack forms one cluster in three zones, and serves kubectl."""

import json

import pytest

from tests.support.machines.agent_log import rows
from tests.support.machines.stack import Stack, eventually

pytestmark = pytest.mark.timeout(900)

DNS_SECONDS = 60.0
ZONE = "topology.kubernetes.io/zone"


def test_one_member_records_the_new_cluster_and_all_members_bootstrap_it(stack: Stack) -> None:
    first = {machine.name: rows(stack.console(machine.name)) for machine in stack.cluster.view().members}
    assert {view.incarnation for view in stack.machines().values()} == {1}
    assert all(found[-1] == 6 for found in first.values()), first
    assert any(5 in found for found in first.values()), first
    # Row 5 records the cluster and row 6 bootstraps it. Row 2 only waits for a slow object store.
    assert {row for found in first.values() for row in found} - {2} == {5, 6}


def test_three_nodes_are_ready_in_three_zones(stack: Stack) -> None:
    nodes = json.loads(stack.kubectl("get", "nodes", "--output=json"))["items"]
    ready = {
        node["metadata"]["labels"][ZONE]
        for node in nodes
        if any(entry["type"] == "Ready" and entry["status"] == "True" for entry in node["status"]["conditions"])
    }
    assert ready == {"zone-a", "zone-b", "zone-c"}


def test_coredns_runs_in_two_zones(stack: Stack) -> None:
    def nodes() -> list[str]:
        pods = stack.kubectl("get", "pods", "--namespace=kube-system", "--selector=k8s-app=kube-dns", "--output=json")
        return sorted(pod["spec"].get("nodeName", "none") for pod in json.loads(pods)["items"])

    # A pod from a recent rollout may still be terminating.
    eventually(lambda: len(set(nodes())) == len(nodes()) == 2, nodes, DNS_SECONDS)


def test_kubectl_creates_lists_and_watches_through_the_endpoint(stack: Stack) -> None:
    watch = stack.start("kubectl", f"--kubeconfig={stack.kubeconfig}", "get", "configmaps", "--watch", "--output=name")
    try:
        stack.kubectl("create", "configmap", "seen", "--from-literal=a=b")
        assert "configmap/seen" in stack.kubectl("get", "configmaps", "--output=name")
        assert watch.stdout
        assert any("configmap/seen" in line for line in watch.stdout)
    finally:
        watch.terminate()
        watch.communicate()
        stack.kubectl("delete", "configmap", "seen", "--ignore-not-found")
