"""Tests of pod eviction, and of draining control plane nodes under a PodDisruptionBudget."""

import json
import time
from typing import Any

import pytest

from tests.support.machines.stack import Stack, eventually

pytestmark = pytest.mark.timeout(900)

READY_SECONDS = 120
DNS = ("--namespace=kube-system", "--selector=k8s-app=kube-dns", "--output=json")


def dns_pods(stack: Stack) -> list[dict[str, Any]]:
    """Return the CoreDNS pods."""
    pods: list[dict[str, Any]] = json.loads(stack.kubectl("get", "pods", *DNS))["items"]
    return pods


def count_ready(pods: list[dict[str, Any]]) -> int:
    """Return the number of ready pods."""
    conditions = [condition for pod in pods for condition in pod["status"].get("conditions", ())]
    return sum(condition["type"] == "Ready" and condition["status"] == "True" for condition in conditions)


def test_pod_that_exceeds_its_storage_limit_is_evicted(stack: Stack) -> None:
    node = stack.kubectl("get", "nodes", "--output=name").split()[0].removeprefix("node/")
    write = "import time; open('/data/a', 'wb').write(bytes(20_000_000)); time.sleep(600)"
    stack.kubectl(
        "run", "greedy", "--image=none", "--overrides", json.dumps({"spec": pod_with_small_volume(node, write)})
    )
    try:
        reason = ("get", "pod", "greedy", "--output=jsonpath={.status.reason}")
        eventually(lambda: stack.kubectl(*reason) == "Evicted", lambda: stack.kubectl("describe", "pod", "greedy"), 180)
    finally:
        stack.kubectl("delete", "pod", "greedy", "--grace-period=0", "--force")


def pod_with_small_volume(node: str, program: str) -> dict[str, Any]:
    """Return a pod spec with a 10 MB volume. The pod runs the machine's Python, so no image is pulled."""
    folders = ("usr", "lib", "lib64")
    mounts = [{"name": name, "mountPath": f"/{name}", "readOnly": True} for name in folders]
    container = {
        "name": "greedy", "image": "registry.k8s.io/pause:3.10.2", "imagePullPolicy": "Never",
        "command": ["/usr/bin/python3", "-c", program],
        "volumeMounts": [*mounts, {"name": "data", "mountPath": "/data"}],
    }  # fmt: skip
    volumes = [{"name": name, "hostPath": {"path": f"/{name}"}} for name in folders]
    return {
        "nodeName": node,
        "tolerations": [{"operator": "Exists"}],
        "containers": [container],
        "volumes": [*volumes, {"name": "data", "emptyDir": {"sizeLimit": "10M"}}],
    }


def test_draining_two_nodes_keeps_one_dns_pod_and_the_api_available(stack: Stack) -> None:
    eventually(
        lambda: len(dns_pods(stack)) == count_ready(dns_pods(stack)) == 2, lambda: dns_pods(stack), READY_SECONDS
    )
    nodes = [pod["spec"]["nodeName"] for pod in dns_pods(stack)]
    assert len(set(nodes)) == 2
    all_nodes = stack.kubectl("get", "nodes", "--output=name").replace("node/", "").split()
    others = [node for node in all_nodes if node not in nodes]
    ready_counts: list[int] = []

    def drained(node: str, seconds: int) -> tuple[int, str]:
        config, limit = f"--kubeconfig={stack.kubeconfig}", f"--timeout={seconds}s"
        drain = stack.start("kubectl", config, "drain", node, "--ignore-daemonsets", limit)
        while drain.poll() is None:
            # Each check reads through the endpoint, so an API outage fails the test.
            ready_counts.append(count_ready(dns_pods(stack)))
            time.sleep(0.2)
        return drain.returncode, drain.communicate()[0]

    try:
        # An evicted pod has no node to move to, so the disruption budget blocks the second drain.
        stack.kubectl("cordon", *others)
        status, output = drained(nodes[0], 60)
        assert status == 0, output
        status, output = drained(nodes[1], 5)
        assert status != 0, output
        assert "disruption budget" in output, output
        stack.kubectl("uncordon", *others)
        status, output = drained(nodes[1], 60)
        assert status == 0, output
        assert min(ready_counts) >= 1, (ready_counts, output)
        stack.kubectl("create", "configmap", "drained")
        stack.kubectl("delete", "configmap", "drained")
    finally:
        stack.kubectl("uncordon", *all_nodes)
    eventually(lambda: count_ready(dns_pods(stack)) == 2, lambda: dns_pods(stack), READY_SECONDS)
