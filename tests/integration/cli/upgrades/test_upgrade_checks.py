"""Tests of the pre-upgrade cluster checks, with a real API server."""

import json
from collections.abc import Iterator
from typing import Any, Final

import pytest

from kube_ha.cli.upgrades import held_drains
from kube_ha.operations.base.finding import Kind
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.upgrades import upgrade_checks
from kube_ha.releases import NEWEST
from tests.support import api_server

WEBHOOK: Final = {
    "apiVersion": "admissionregistration.k8s.io/v1",
    "kind": "ValidatingWebhookConfiguration",
    "metadata": {"name": "guard"},
    "webhooks": [
        {
            "name": f"{policy.lower()}.example.test",
            "failurePolicy": policy,
            "clientConfig": {"service": {"namespace": "default", "name": "guard"}},
            "rules": [{"apiGroups": ["shop.test"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"]}],
            "sideEffects": "None",
            "admissionReviewVersions": ["v1"],
        }
        for policy in ("Fail", "Ignore")
    ],
}
READY_ENDPOINTS: Final = {
    "apiVersion": "discovery.k8s.io/v1",
    "kind": "EndpointSlice",
    "metadata": {"name": "guard", "labels": {"kubernetes.io/service-name": "guard"}},
    "addressType": "IPv4",
    "endpoints": [{"addresses": ["192.0.2.1"], "conditions": {"ready": True}}],
}


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kubectl]:
    """Yield a kubectl client for a new API server."""
    with api_server.running(tmp_path_factory.mktemp("cluster")) as api:
        yield Kubectl(str(api.folder / "kubeconfig"))


def problems(kubectl: Kubectl) -> list[str]:
    findings = upgrade_checks.check_cluster(kubectl, NEWEST.kubernetes, 1, drains=True)
    return [finding.text for finding in findings if finding.kind is Kind.PROBLEM]


def create_with_status(kubectl: Kubectl, manifest: dict[str, Any], status: dict[str, Any]) -> None:
    kubectl.create(manifest)
    name = f"{manifest['kind']}/{manifest['metadata']['name']}"
    kubectl.run("patch", name, "--subresource=status", "--type=merge", f"--patch={json.dumps({'status': status})}")


def test_webhooks_and_nodes_that_block_an_upgrade_are_reported(kubectl: Kubectl) -> None:
    # This API is deprecated, but no release is set to remove it.
    kubectl.run("get", "--raw=/api/v1/componentstatuses")
    assert problems(kubectl) == []

    kubectl.create(WEBHOOK)
    assert [problem.partition(" rejects")[0] for problem in problems(kubectl)] == ["webhook fail.example.test"]
    assert "Start the Service's pods, or delete ValidatingWebhookConfiguration guard" in problems(kubectl)[0]
    kubectl.create(READY_ENDPOINTS)
    assert problems(kubectl) == []

    not_ready = {"conditions": [{"type": "Ready", "status": "Unknown", "message": "Kubelet stopped posting"}]}
    version = {"nodeInfo": node_info("v1.33.1")}
    create_with_status(
        kubectl, {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "worker-1"}}, {**not_ready, **version}
    )
    assert problems(kubectl) == [
        "Node worker-1 is not Ready (Kubelet stopped posting). Repair it,"
        " or delete the Node if its machine no longer exists",
        f"Node worker-1 runs v1.33.1, which is more than 3 minor versions older than {NEWEST.kubernetes}."
        " Replace it first",
    ]


def node_info(version: str) -> dict[str, str]:
    """Return a Node's `nodeInfo` with all required fields."""
    names = ("architecture", "bootID", "containerRuntimeVersion", "kernelVersion", "kubeProxyVersion", "machineID")
    return {**dict.fromkeys((*names, "operatingSystem", "osImage", "systemUUID"), ""), "kubeletVersion": version}


def add_pod(kubectl: Kubectl, name: str, app: str, node: str, *, ready: bool = True, **metadata: Any) -> None:
    spec = {"nodeName": node, "containers": [{"name": "main", "image": "pause"}]}
    create_with_status(
        kubectl,
        {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": name, "labels": {"app": app}, **metadata},
            "spec": spec,
        },
        {"phase": "Running", "conditions": [{"type": "Ready", "status": str(ready)}]},
    )


def add_budget(kubectl: Kubectl, name: str, app: str, healthy: int, generation: int = 1, **spec: Any) -> None:
    """Create a budget for two pods that needs one, with the status that the controller manager would write."""
    spec = {"selector": {"matchLabels": {"app": app}}, "minAvailable": 1, **spec}
    counts = {"currentHealthy": healthy, "desiredHealthy": 1, "expectedPods": 2}
    create_with_status(
        kubectl,
        {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": name}, "spec": spec},
        {**counts, "disruptionsAllowed": max(0, healthy - 1), "observedGeneration": generation},
    )


def test_kubernetes_decides_which_budgets_block_and_nothing_changes(kubectl: Kubectl) -> None:
    kubectl.run("create", "serviceaccount", "default")
    add_pod(kubectl, "free", "free", "old")
    add_budget(kubectl, "free", "free", 2)
    add_pod(kubectl, "shared", "shared", "old")
    add_budget(kubectl, "by-app", "shared", 2)
    in_list = {"matchExpressions": [{"key": "app", "operator": "In", "values": ["shared"]}]}
    add_budget(kubectl, "by-list", "shared", 2, selector=in_list)
    add_pod(kubectl, "lenient", "lenient", "old", ready=False)
    add_budget(kubectl, "lenient", "lenient", 0, unhealthyPodEvictionPolicy="AlwaysAllow")
    # Kubernetes would evict the first pod, but not the second.
    add_pod(kubectl, "web-1", "web", "old", ready=False)
    add_pod(kubectl, "web-2", "web", "new")
    add_budget(kubectl, "web", "web", 1)
    owner = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "daemon", "uid": "1"}
    add_pod(kubectl, "daemon", "daemon", "old", ownerReferences=[owner])
    add_budget(kubectl, "daemon", "daemon", 1)
    add_pod(kubectl, "unprocessed", "unprocessed", "new")
    add_budget(kubectl, "unprocessed", "unprocessed", 2, generation=0)
    before = kubectl.get("pods,poddisruptionbudgets")

    found = [text.partition(". ")[0] for text in problems(kubectl) if text.startswith("PodDisruptionBudget")]
    overlap = "pod shared has more than one budget, so Kubernetes never evicts it"
    assert found == [
        f"PodDisruptionBudgets default/by-app and default/by-list allow no evictions: {overlap}",
        "PodDisruptionBudget default/web allows no evictions: 1 of 2 pods are healthy and 1 are required",
        "PodDisruptionBudget default/unprocessed allows no evictions: the controller manager has not processed the"
        " budget yet",
    ]
    nodes = [{"metadata": {"name": "old"}, "spec": {"unschedulable": True}}, {"metadata": {"name": "new"}, "spec": {}}]
    assert [text.partition(". ")[0] for text in held_drains.find(kubectl, nodes)] == [
        f"PodDisruptionBudgets default/by-app and default/by-list hold the drain of old: {overlap}"
    ]
    assert kubectl.get("pods,poddisruptionbudgets") == before
