"""Tests of the pre-upgrade cluster checks, with a real API server."""

import json
from collections.abc import Iterator
from typing import Any, Final

import pytest

from kube_ha.cli import upgrade_checks
from kube_ha.cli.finding import Kind
from kube_ha.cli.kubectl import Kubectl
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


def test_webhooks_nodes_and_budgets_that_block_an_upgrade_are_reported(kubectl: Kubectl) -> None:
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
    budget = {"selector": {"matchLabels": {"app": "web"}}, "minAvailable": 2}
    metadata = {"name": "web", "namespace": "default"}
    create_with_status(
        kubectl,
        {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata, "spec": budget},
        {"currentHealthy": 2, "desiredHealthy": 2, "expectedPods": 2, "disruptionsAllowed": 0},
    )
    assert problems(kubectl) == [
        "Node worker-1 is not Ready (Kubelet stopped posting). Repair it,"
        " or delete the Node if its machine no longer exists",
        f"Node worker-1 runs v1.33.1, which is more than 3 minor versions older than {NEWEST.kubernetes}."
        " Replace it first",
        "PodDisruptionBudget default/web allows no evictions: 2 of 2 pods are healthy and 2 are required."
        " Set maxUnavailable: 1, or add a replica",
    ]


def node_info(version: str) -> dict[str, str]:
    """Return a Node's `nodeInfo` with all required fields."""
    names = ("architecture", "bootID", "containerRuntimeVersion", "kernelVersion", "kubeProxyVersion", "machineID")
    return {**dict.fromkeys((*names, "operatingSystem", "osImage", "systemUUID"), ""), "kubeletVersion": version}
