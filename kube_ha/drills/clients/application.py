"""The test application for drills that target workers: a Deployment with one web server pod per worker.

The pods run the CoreDNS image, because every cluster has it. The CoreDNS `health` plugin responds over plain HTTP and
keeps serving for a few seconds during termination, like a well-behaved application. Clients connect to a node port on
one control plane node, where kube-proxy chooses a pod for each connection.
"""

import http.client
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.drills.clients.api import Api
from kube_ha.drills.clients.probe import HEALTH, LABEL, NAMESPACE
from kube_ha.drills.clients.registers import CONFIGMAPS
from kube_ha.drills.cluster import HEALTH_TIMEOUT, Cluster, UnhealthyError, http_get, ready_node_names
from kube_ha.drills.targets import entry_node
from kube_ha.node.base.waiting import wait_until_empty
from kube_ha.node.kubernetes.api.errors import ApiError

NAME: Final = "application"
LABELS: Final = {LABEL: NAME}
PORT: Final = 8080
COREFILE: Final = f""".:1053 {{
    health :{PORT} {{
        lameduck 5s
    }}
}}
"""
COREDNS_DEPLOYMENT: Final = "/apis/apps/v1/namespaces/kube-system/deployments/coredns"
COLLECTIONS: Final = {
    "ConfigMap": CONFIGMAPS,
    "Deployment": f"/apis/apps/v1/namespaces/{NAMESPACE}/deployments",
    "PodDisruptionBudget": f"/apis/policy/v1/namespaces/{NAMESPACE}/poddisruptionbudgets",
    "Service": f"/api/v1/namespaces/{NAMESPACE}/services",
}
PODS: Final = f"/api/v1/namespaces/{NAMESPACE}/pods"
START_SECONDS: Final = 120.0
"""Maximum wait for the drill's test application to become ready, including the time to pull its image."""
POLL_SECONDS: Final = 0.5
REQUIRED_SUCCESSES: Final = 20
"""Number of successful responses in a row that the drill's test application needs to count as ready.

One is not enough, because kube-proxy may still route some connections to deleted pods of an earlier drill.
"""


@dataclass(frozen=True)
class Application:
    address: str
    port: int


NOT_DEPLOYED: Final = Application("", 0)


def objects(image: str, pods: int) -> list[dict[str, Any]]:
    """Return the test application's manifests: a ConfigMap, Deployment, PodDisruptionBudget and NodePort Service.

    The pods are spread across nodes, and a drain may evict one pod at a time.
    """
    metadata = {"name": NAME, "labels": LABELS}
    selector = {"matchLabels": LABELS}
    spread = {
        "maxSkew": 1,
        "topologyKey": "kubernetes.io/hostname",
        "whenUnsatisfiable": "ScheduleAnyway",
        "labelSelector": selector,
    }
    container = {
        "name": NAME,
        "image": image,
        "args": ["-conf", "/etc/coredns/Corefile"],
        "readinessProbe": {"httpGet": {"path": HEALTH, "port": PORT}, "periodSeconds": 1},
        "securityContext": {
            "allowPrivilegeEscalation": False,
            # The CoreDNS binary has this file capability and does not start without it.
            "capabilities": {"add": ["NET_BIND_SERVICE"], "drop": ["ALL"]},
            "readOnlyRootFilesystem": True,
        },
        "volumeMounts": [{"name": "configuration", "mountPath": "/etc/coredns", "readOnly": True}],
    }
    pod = {
        "containers": [container],
        "securityContext": {"runAsNonRoot": True, "runAsUser": 65532, "seccompProfile": {"type": "RuntimeDefault"}},
        "topologySpreadConstraints": [spread],
        "volumes": [{"name": "configuration", "configMap": {"name": NAME}}],
    }
    template = {"metadata": {"labels": LABELS}, "spec": pod}
    return [
        {"kind": "ConfigMap", "metadata": metadata, "data": {"Corefile": COREFILE}},
        {
            "kind": "Deployment",
            "metadata": metadata,
            "spec": {"replicas": pods, "selector": selector, "template": template},
        },
        {"kind": "PodDisruptionBudget", "metadata": metadata, "spec": {"maxUnavailable": 1, "selector": selector}},
        {
            "kind": "Service",
            "metadata": metadata,
            "spec": {"type": "NodePort", "selector": LABELS, "ports": [{"port": 80, "targetPort": PORT}]},
        },
    ]


@contextmanager
def deployed(cluster: Cluster, log: Callable[[str], None]) -> Iterator[Application]:
    """Deploy the drill's test application, and delete it again when the `with` block ends.

    Raises:
        UnhealthyError: The application did not become ready.
        ApiError: The API server rejected one of the application's objects.
    """
    remove(cluster.api)
    log("deploying the test application with one pod per worker")
    try:
        image = cluster.api.call("GET", COREDNS_DEPLOYMENT)["spec"]["template"]["spec"]["containers"][0]["image"]
        for manifest in objects(image, len(cluster.with_role("worker"))):
            created = cluster.api.call("POST", COLLECTIONS[manifest["kind"]], manifest)
        application = Application(entry_node(cluster.machines).address, created["spec"]["ports"][0]["nodePort"])
        _wait_until_ready(cluster, application)
        yield application
    finally:
        remove(cluster.api)


def remove(api: Api) -> None:
    for collection in COLLECTIONS.values():
        try:
            api.call("DELETE", f"{collection}/{NAME}")
        except ApiError as error:
            if error.status != http.client.NOT_FOUND:
                raise


def health_problems(cluster: Cluster) -> list[str]:
    workers = cluster.with_role("worker")
    try:
        ready_nodes = ready_node_names(cluster.api.call("GET", "/api/v1/nodes")["items"])
        pods = cluster.api.call("GET", f"{PODS}?labelSelector={LABEL}%3D{NAME}")["items"]
    except ApiError as error:
        return [f"the API endpoint does not respond: {error}"]
    running = [pod["metadata"]["name"] for pod in pods if "deletionTimestamp" not in pod["metadata"]]
    with ThreadPoolExecutor(max_workers=len(running) + 1) as pool:
        # Query each pod directly, because the API reports stale status for pods on a failed node.
        responding = sum(pool.map(lambda name: _pod_responds(cluster.api, name), running))
    problems = [f"node {worker.name} is not Ready" for worker in workers if worker.name not in ready_nodes]
    if responding < len(workers):
        problems.append(f"only {responding} of {len(workers)} application pods respond")
    return problems


def _pod_responds(api: Api, pod: str) -> bool:
    try:
        api.call("GET", f"{PODS}/{pod}:{PORT}/proxy{HEALTH}", timeout=HEALTH_TIMEOUT)
    except ApiError:
        return False
    return True


def _wait_until_ready(cluster: Cluster, application: Application) -> None:
    deadline, successes = time.monotonic() + START_SECONDS, 0
    if problems := wait_until_empty(lambda: health_problems(cluster), START_SECONDS, POLL_SECONDS):
        raise UnhealthyError(f"the test application did not start within {START_SECONDS:g} s: {problems[0]}")
    while successes < REQUIRED_SUCCESSES:
        response = http_get(application.address, application.port, HEALTH)
        successes = successes + 1 if response and response.status == http.client.OK else 0
        if time.monotonic() > deadline:
            raise UnhealthyError(
                f"cannot reach the test application on its node port {application.address}:{application.port}"
            )
