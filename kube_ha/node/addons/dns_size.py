"""The `dns-size` step: give CoreDNS the replicas and the memory that the cluster's size needs."""

import json
import math
from contextlib import suppress
from typing import Any, Final, NamedTuple

from kube_ha.node.addons import addons
from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.files import write
from kube_ha.node.base.machine import Kubernetes
from kube_ha.node.base.step import Context
from kube_ha.node.configuration import ClusterDns
from kube_ha.node.kubernetes import kubeadm
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.kubectl import CACHED, Kubectl, ReadError, local_kubectl
from kube_ha.node.kubernetes.api.objects import Object

DEPLOYMENT: Final = f"/apis/apps/v1/namespaces/{addons.NAMESPACE}/deployments/coredns"
APPLIED: Final = "kube-ha/size"
"""Annotation with the size that an agent last chose. Any other size is the choice of the user or of an autoscaler."""
PATCH_FILE: Final = f"{kubeadm.PATCHES}/corednsdeployment1+strategic.json"
NODES_PER_REPLICA: Final = 16
"""The default of Kubernetes' DNS autoscaler."""
DEFAULT_MIB: Final = 170


class Size(NamedTuple):
    replicas: int
    memory: str | None
    """The memory limit as a Kubernetes quantity."""


def needed(kubernetes: Kubernetes, node_count: int, pods_and_services: int) -> Size:
    """Return twice the memory of CoreDNS's scaling guide, in steps that double because each restarts the pods."""
    steps = max(0, math.ceil(math.log2(2 * (54 + pods_and_services / 1000) / DEFAULT_MIB)))
    replicas = max(addons.replicas(kubernetes), math.ceil(node_count / NODES_PER_REPLICA))
    return Size(replicas, f"{DEFAULT_MIB << steps}Mi")


def size_of(deployment: Object) -> Size:
    containers = deployment["spec"]["template"]["spec"]["containers"]
    resources: Object = next((entry.get("resources", {}) for entry in containers if entry["name"] == "coredns"), {})
    return Size(deployment["spec"]["replicas"], resources.get("limits", {}).get("memory"))


def plan(deployment: Object, kubernetes: Kubernetes, automatic: Size, chosen: ClusterDns) -> dict[str, Any] | None:
    """Return the patch for the Deployment, or None. A setting always applies. Otherwise a manual change stays."""
    running, applied = size_of(deployment), needed(kubernetes, 0, 0)
    with suppress(KeyError, ValueError, TypeError):
        applied = Size(*json.loads(deployment["metadata"]["annotations"][APPLIED]))
    ours = Size(chosen.replicas or automatic.replicas, _quantity(chosen.memory_mb) or automatic.memory)
    size = Size(
        ours.replicas if chosen.replicas or running.replicas == applied.replicas else running.replicas,
        ours.memory if chosen.memory_mb or running.memory == applied.memory else running.memory,
    )
    return None if size == running else patch(kubernetes, size, json.dumps(ours))


def patch(kubernetes: Kubernetes, size: Size, annotation: str) -> dict[str, Any]:
    pod: dict[str, Any] = {"containers": [{"name": "coredns", "resources": {"limits": {"memory": size.memory}}}]}
    if size.replicas > addons.replicas(kubernetes):
        # One replica for each zone would leave the others pending.
        spread = {"maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "ScheduleAnyway"}
        pod["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": None}}
        pod["topologySpreadConstraints"] = [{**spread, "labelSelector": {"matchLabels": {"k8s-app": "kube-dns"}}}]
    else:
        pod = addons.dns_patch(kubernetes)["spec"]["template"]["spec"] | pod
    spec = {"replicas": size.replicas, "template": {"spec": pod}}
    return {"metadata": {"annotations": {APPLIED: annotation}}, "spec": spec}


def keep_during_update(context: Context, kubectl: Kubectl) -> None:
    """Make kubeadm's next update of CoreDNS keep the running size. Raises `KubectlError`."""
    path = context.paths.root / PATCH_FILE.lstrip("/")
    path.unlink(missing_ok=True)
    if deployment := kubectl.get("deployment", "coredns", f"--namespace={addons.NAMESPACE}"):
        kubernetes, size = context.machine.kubernetes, size_of(deployment)
        annotation = deployment["metadata"].get("annotations", {}).get(APPLIED, "")
        # The cluster may have grown from one control plane node to three.
        least = context.configuration.cluster_dns.replicas or addons.replicas(kubernetes)
        size = size._replace(replicas=max(size.replicas, least))
        write(path, json.dumps(patch(kubernetes, size, annotation)).encode())


def _quantity(mib: int | None) -> str | None:
    """Return a size as the API server stores it."""
    return None if mib is None else f"{mib}Mi" if mib % 1024 else f"{mib // 1024}Gi"


class DnsSize(PeriodicStep):
    name = "dns-size"
    pause_seconds = 15.0

    def look(self, context: Context) -> None:
        known, kubernetes = dict(context.watched_nodes or {}), context.machine.kubernetes
        # Only one node acts, because the nodes' settings differ during a rollout.
        first = min((name for name, node in known.items() if nodes.has_agent(node) and nodes.ready(node)), default="")
        if first != context.machine.name:
            return
        with suppress(ReadError):
            kubectl = local_kubectl(context)
            if (deployment := kubectl.read(DEPLOYMENT, **CACHED)) is None:
                return
            automatic = needed(
                kubernetes, len(known), kubectl.count("/api/v1/pods") + kubectl.count("/api/v1/services")
            )
            if change := plan(deployment, kubernetes, automatic, context.configuration.cluster_dns):
                kubectl.patch(DEPLOYMENT, change)
                replicas, memory = size_of(change)
                context.log(self.name, f"CoreDNS now has {replicas} replicas with a memory limit of {memory}")
