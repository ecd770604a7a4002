"""Add Nodes and pods to a cluster without any machines. kwok renews their leases and reports their status."""

import json
import subprocess
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http import HTTPStatus
from http.client import HTTPException, HTTPSConnection
from pathlib import Path
from typing import Any, Final

from kube_ha.drills.clients.api import Api
from kube_ha.drills.clients.kubeconfig import Access
from kube_ha.node.base.timeouts import NODE_SILENT_SECONDS
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.toolchain.tools import versions
from kube_ha.toolchain.tools.install import Installer

NAME: Final = "simulated"
"""Name of the simulated Nodes' worker group and of their pods' namespace."""
PODS_PER_NODE: Final = 8
"""Number of application pods on each Node. kube-proxy and the NetworkPolicy controller add two more."""
IMAGES_PER_NODE: Final = 20
STATUS_SECONDS: Final = 300
"""Interval at which a kubelet reports an unchanged status."""
CONNECTIONS: Final = 4
ATTEMPTS: Final = 30

READY: Final = "{type: Ready, status: 'True', lastTransitionTime: {{ Quote .metadata.creationTimestamp }}"


def stage(name: str, kind: str, selector: dict[str, Any], action: dict[str, Any], seconds: int = 0) -> dict[str, Any]:
    delay = {"delay": {"durationMilliseconds": seconds * 500, "jitterDurationMilliseconds": seconds * 1500}}
    reference = {"apiGroup": "v1", "kind": kind}
    spec = {"resourceRef": reference, "selector": {"matchExpressions": [selector]}, "next": action}
    header = {"apiVersion": "kwok.x-k8s.io/v1alpha1", "kind": "Stage", "metadata": {"name": name}}
    return {**header, "spec": spec | (delay if seconds else {})}


def stages() -> list[dict[str, Any]]:
    """Return kwok's rules: Nodes report their status, and pods start and stop at once."""
    ready = '.status.conditions.[] | select(.type == "Ready") | .status'
    heartbeat = {"statusTemplate": "conditions: [" + READY + ", lastHeartbeatTime: {{ Now | Quote }}}]"}
    running = {"statusTemplate": "phase: Running\nconditions: [" + READY + "}]"}
    return [
        stage("node-recovers", "Node", {"key": ready, "operator": "NotIn", "values": ["True"]}, heartbeat),
        stage("node-reports", "Node", {"key": ready, "operator": "In", "values": ["True"]}, heartbeat, STATUS_SECONDS),
        stage("pod-starts", "Pod", {"key": ".status.phase", "operator": "In", "values": ["Pending"]}, running),
        stage("pod-stops", "Pod", {"key": ".metadata.deletionTimestamp", "operator": "Exists"}, {"delete": True}),
    ]


@contextmanager
def kwok(kubeconfig: Path) -> Iterator[None]:
    binary = Installer().install(versions.tool("kwok")).binaries["kwok"]
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as configuration:
        configuration.write("\n---\n".join(map(json.dumps, stages())))
        configuration.flush()
        options = {
            "kubeconfig": kubeconfig,
            "config": configuration.name,
            "manage-nodes-with-label-selector": f"{GROUP_LABEL}={NAME}",
            "node-lease-duration-seconds": NODE_SILENT_SECONDS,
        }
        command = [str(binary), *(f"--{name}={value}" for name, value in options.items())]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                yield
            finally:
                process.kill()


def node(number: int, address: str, version: str) -> dict[str, Any]:
    images = [
        {"names": [f"example.com/app-{n}@sha256:{n:064}", f"example.com/app-{n}:1"]} for n in range(IMAGES_PER_NODE)
    ]
    resources = {"cpu": "4", "memory": "16Gi", "pods": "110"}
    return {
        "metadata": {"name": f"{NAME}-{number}", "labels": {GROUP_LABEL: NAME, "kubernetes.io/os": "linux"}},
        "spec": {"taints": [{"key": NAME, "effect": "NoSchedule"}]},
        "status": {
            "addresses": [{"type": "InternalIP", "address": address}],
            "allocatable": resources,
            "capacity": resources,
            "images": images,
            "nodeInfo": {"kubeletVersion": version},
        },
    }


def pod(node_number: int, number: int) -> dict[str, Any]:
    container = {"name": "app", "image": "example.com/app:1", "resources": {"requests": {"cpu": "100m"}}}
    spec = {"nodeName": f"{NAME}-{node_number}", "containers": [container], "tolerations": [{"operator": "Exists"}]}
    return {"metadata": {"name": f"app-{node_number}-{number}", "labels": {"app": NAME}}, "spec": spec}


def create(access: Access, numbers: range, address: str) -> None:
    """Create the Nodes with these numbers, and their pods. All Nodes get `address`, so that they can have routes."""
    api = Api(access)
    version = api.call("GET", "/version")["gitVersion"]
    api.ensure("/api/v1/namespaces", {"metadata": {"name": NAME}})

    def add(share: range) -> None:
        # One connection serves many requests, because TLS handshakes would take most of the time.
        with closing(HTTPSConnection(access.host, access.port, timeout=30, context=access.tls())) as connection:
            for number in share:
                ensure(connection, "/api/v1/nodes", node(number, address, version))
                for index in range(PODS_PER_NODE):
                    ensure(connection, f"/api/v1/namespaces/{NAME}/pods", pod(number, index))

    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(add, (numbers[start::CONNECTIONS] for start in range(CONNECTIONS))))


def ensure(connection: HTTPSConnection, path: str, body: dict[str, Any]) -> None:
    """Create an object unless it exists. Retry, because a new namespace has no ServiceAccount at first."""
    for _ in range(ATTEMPTS):
        try:
            connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            problem = response.read()[:300].decode(errors="replace")
            if response.status in (HTTPStatus.CREATED, HTTPStatus.CONFLICT):
                return
        except (OSError, HTTPException) as error:
            connection.close()
            problem = repr(error)
        time.sleep(1)
    raise ApiError(f"cannot create {body['metadata']['name']} in {path}: {problem}")


def start_pending_pods(api: Api) -> int:
    """Change some pending pods, and return their number. kwok misses a pod if it has not seen the pod's Node yet.

    The number is limited, because most pending pods are only waiting for their turn.
    """
    pending = api.call("GET", "/api/v1/pods?fieldSelector=status.phase=Pending&limit=100", timeout=30)["items"]
    for metadata in (entry["metadata"] for entry in pending):
        path = f"/api/v1/namespaces/{metadata['namespace']}/pods/{metadata['name']}"
        api.call("PATCH", path, {"metadata": {"annotations": {NAME: str(time.time())}}})
    return len(pending)
