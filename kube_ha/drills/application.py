"""The application of drills that hit workers: a web server on each of them, as people deploy one.

It runs the image that the cluster's DNS has, which no cluster lacks: CoreDNS' plugin `health` answers over plain HTTP,
and goes on for some seconds when its pod ends, as an application should. Clients reach it by a node port of one control
plane node, whose kube-proxy chooses a pod for each connection, as every node's does for pods.
"""

import http.client
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.drills.api import Api, ApiError
from kube_ha.drills.cluster import PATIENCE, Cluster, UnhealthyError, get, ready
from kube_ha.drills.fault import entry
from kube_ha.drills.probe import HEALTH, LABEL, NAMESPACE
from kube_ha.drills.registers import CONFIGMAPS
from kube_ha.waiting import remaining

NAME: Final = "application"
LABELS: Final = {LABEL: NAME}
PORT: Final = 8080
COREFILE: Final = f""".:1053 {{
    health :{PORT} {{
        lameduck 5s
    }}
}}
"""
DNS: Final = "/apis/apps/v1/namespaces/kube-system/deployments/coredns"
COLLECTIONS: Final = {
    "ConfigMap": CONFIGMAPS,
    "Deployment": f"/apis/apps/v1/namespaces/{NAMESPACE}/deployments",
    "PodDisruptionBudget": f"/apis/policy/v1/namespaces/{NAMESPACE}/poddisruptionbudgets",
    "Service": f"/api/v1/namespaces/{NAMESPACE}/services",
}
PODS: Final = f"/api/v1/namespaces/{NAMESPACE}/pods"
START_SECONDS: Final = 120.0
"""Its image may have to be fetched."""
POLL_SECONDS: Final = 0.5
SETTLED: Final = 20
"""Answers in a row after which the control plane node knows all pods, and no old one."""


@dataclass(frozen=True)
class Application:
    """One that runs."""

    address: str
    port: int
    """The port for clients."""


NOWHERE: Final = Application("", 0)
"""Before there is one."""


def objects(image: str, pods: int) -> list[dict[str, Any]]:
    """The deployed objects: so many pods, on as many nodes as there are, of which a drain may take one at a time."""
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
            # The program's file asks for this one, and would not start without it.
            "capabilities": {"add": ["NET_BIND_SERVICE"], "drop": ["ALL"]},
            "readOnlyRootFilesystem": True,
        },
        "volumeMounts": [{"name": "configuration", "mountPath": "/etc/coredns", "readOnly": True}],
    }
    pod = {
        "containers": [container],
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
def deployed(cluster: Cluster, tell: Callable[[str], None]) -> Iterator[Application]:
    """Have the application for as long as the block lasts.

    Raises:
        UnhealthyError: it does not come up.
        ApiError: the API refused an object.
    """
    remove(cluster.api)
    tell("deploying an application, one pod for each worker")
    try:
        image = cluster.api.call("GET", DNS)["spec"]["template"]["spec"]["containers"][0]["image"]
        for one in objects(image, len(cluster.of("worker"))):
            made = cluster.api.call("POST", COLLECTIONS[one["kind"]], one)
        application = Application(entry(cluster.machines).address, made["spec"]["ports"][0]["nodePort"])
        _await(cluster, application)
        yield application
    finally:
        remove(cluster.api)


def remove(api: Api) -> None:
    """Delete the application; harmless when there is none.

    Raises:
        ApiError: the API refused.
    """
    for collection in COLLECTIONS.values():
        try:
            api.call("DELETE", f"{collection}/{NAME}")
        except ApiError as error:
            if error.status != http.client.NOT_FOUND:
                raise


def missing(cluster: Cluster) -> list[str]:
    """The unhealthy workers and pods of the application, in words."""
    workers = cluster.of("worker")
    try:
        up = ready(cluster.api.call("GET", "/api/v1/nodes")["items"])
        pods = cluster.api.call("GET", f"{PODS}?labelSelector={LABEL}%3D{NAME}")["items"]
    except ApiError as error:
        return [f"the endpoint does not answer: {error}"]
    running = [pod["metadata"]["name"] for pod in pods if "deletionTimestamp" not in pod["metadata"]]
    with ThreadPoolExecutor(max_workers=len(running) + 1) as pool:
        # The pod itself: what the API says of one on a dead node is old.
        answering = sum(pool.map(lambda name: _answers(cluster.api, name), running))
    problems = [f"node {worker.name} is not Ready" for worker in workers if worker.name not in up]
    if answering < len(workers):
        problems.append(f"{answering} of {len(workers)} pods of the application answer")
    return problems


def _answers(api: Api, pod: str) -> bool:
    try:
        api.call("GET", f"{PODS}/{pod}:{PORT}/proxy{HEALTH}", timeout=PATIENCE)
    except ApiError:
        return False
    return True


def _await(cluster: Cluster, application: Application) -> None:
    until, answers = time.monotonic() + START_SECONDS, 0
    if problems := remaining(lambda: missing(cluster), START_SECONDS, POLL_SECONDS):
        raise UnhealthyError(f"the drill's application did not start in {START_SECONDS:g} s: {problems[0]}")
    while answers < SETTLED:
        page = get(application.address, application.port, HEALTH)
        answers = answers + 1 if page and page.status == http.client.OK else 0
        if time.monotonic() > until:
            raise UnhealthyError(
                f"the drill's application is not reached at {application.address}:{application.port}, its node port"
            )
