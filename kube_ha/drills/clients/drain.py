"""Drain a node like kubectl: cordon it, then evict its pods while respecting PodDisruptionBudgets."""

import http.client
import time
from collections.abc import Mapping
from typing import Any, Final

from kube_ha.drills.clients.api import Api
from kube_ha.drills.clouds.injector import InjectionError
from kube_ha.node.kubernetes.api.errors import ApiError

CORDONED: Final = "kube-ha.dev/drill-cordoned"
"""Annotation on nodes that a drill cordoned. Drills never uncordon other nodes."""
EVICTION_SECONDS: Final = 60.0
RETRY_SECONDS: Final = 1.0


def drain(api: Api, node: str) -> None:
    """Cordon a node and evict its pods, except static pods and DaemonSet pods.

    Raises:
        ApiError: The API rejected a request.
        InjectionError: A PodDisruptionBudget blocked an eviction for a minute.
    """
    api.call(
        "PATCH",
        f"/api/v1/nodes/{node}",
        {"metadata": {"annotations": {CORDONED: "true"}}, "spec": {"unschedulable": True}},
    )
    deadline = time.monotonic() + EVICTION_SECONDS
    pods = api.call("GET", f"/api/v1/pods?fieldSelector=spec.nodeName={node}")["items"]
    for pod in filter(is_evictable, pods):
        _evict(api, pod["metadata"]["namespace"], pod["metadata"]["name"], deadline)


def uncordon(api: Api) -> None:
    for node in api.call("GET", "/api/v1/nodes")["items"]:
        if CORDONED in node["metadata"].get("annotations", {}):
            patch = {"metadata": {"annotations": {CORDONED: None}}, "spec": {"unschedulable": None}}
            api.call("PATCH", f"/api/v1/nodes/{node['metadata']['name']}", patch)


def is_evictable(pod: Mapping[str, Any]) -> bool:
    metadata = pod["metadata"]
    static = "kubernetes.io/config.mirror" in metadata.get("annotations", {})
    return not static and all(owner["kind"] != "DaemonSet" for owner in metadata.get("ownerReferences", ()))


def _evict(api: Api, namespace: str, name: str, deadline: float) -> None:
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name, "namespace": namespace}}
    while True:
        try:
            api.call("POST", f"/api/v1/namespaces/{namespace}/pods/{name}/eviction", eviction)
        except ApiError as error:
            if error.status == http.client.NOT_FOUND:
                return
            if error.status != http.client.TOO_MANY_REQUESTS:
                raise
            if time.monotonic() > deadline:
                raise InjectionError(
                    f"cannot drain the node: pod {namespace}/{name} was not evicted in {EVICTION_SECONDS:g}"
                    f" s. Check the pod's PodDisruptionBudget. The API returned: {error}"
                ) from error
            time.sleep(RETRY_SECONDS)
        else:
            return
