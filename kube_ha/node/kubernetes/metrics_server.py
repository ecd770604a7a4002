"""metrics-server, for `kubectl top` and the autoscaling of pods, unless the cluster has one of the user's.

It runs on control plane nodes, which are there before any worker and bring its image along.
"""

from collections.abc import Mapping
from typing import Any, Final

from kube_ha.node.boot.machine import Machine
from kube_ha.node.kubernetes.addons import NAMESPACE
from kube_ha.node.kubernetes.workloads import CONFINED, GROUP, Document, account, bound, budget, rbac, replicated

VERSION: Final = "0.9.0"
IMAGE: Final = f"registry.k8s.io/metrics-server/metrics-server:v{VERSION}"

NAME: Final = "kube-ha-metrics-server"
"""Not its project's own name for it: whoever installed it by hand keeps theirs."""
API: Final = "v1beta1.metrics.k8s.io"
"""There is one in a cluster, which says whose metrics-server answers."""

PORT: Final = 10250

FLAGS: Final = {
    # Its own certificate stays in memory. kubectl does not drain a node of a pod with an emptyDir unless it is told to.
    "cert-dir": "",
    "secure-port": str(PORT),
    # Kubelets' certificates have their address, and the cluster's CA, which every pod knows, signs them.
    "kubelet-preferred-address-types": "InternalIP",
    "kubelet-use-node-status-port": "true",
    "metric-resolution": "15s",
}


def ours(service: Mapping[str, Any]) -> bool:
    """Whether an APIService leads to this one."""
    return bool((service["spec"].get("service") or {}).get("name") == NAME)


def objects(machine: Machine) -> list[Document]:
    """All that it consists of, but the APIService."""
    metadata = {"name": NAME, "namespace": NAMESPACE}
    reads = {"verbs": ["get", "list", "watch"]}
    asks = {"apiGroups": [""], "resources": ["nodes/metrics"], "verbs": ["get"]}
    users = {"apiGroups": ["metrics.k8s.io"], "resources": ["nodes", "pods"], **reads}
    aggregated = {f"{GROUP}/aggregate-to-{role}": "true" for role in ("admin", "edit", "view")}
    return [
        account(NAME),
        rbac("ClusterRole", {"name": NAME}, rules=[asks, {"apiGroups": [""], "resources": ["nodes", "pods"], **reads}]),
        rbac("ClusterRole", {"name": f"{NAME}:users", "labels": aggregated}, rules=[users]),
        bound({"name": NAME}, "ClusterRole", NAME, NAME),
        bound({"name": f"{NAME}:auth-delegator"}, "ClusterRole", "system:auth-delegator", NAME),
        bound(metadata, "Role", "extension-apiserver-authentication-reader", NAME),
        {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": metadata,
            "spec": {"selector": {"k8s-app": NAME}, "ports": [{"port": 443, "targetPort": PORT}]},
        },
        budget(NAME),
        deployment(machine),
    ]


def api_service() -> Document:
    """By which the API server passes questions on. While nobody answers them it holds up the deletion of namespaces, so
    it is made when somebody does."""
    return {
        "apiVersion": "apiregistration.k8s.io/v1",
        "kind": "APIService",
        "metadata": {"name": API},
        "spec": {
            "group": API.partition(".")[2],
            "version": API.partition(".")[0],
            "service": {"name": NAME, "namespace": NAMESPACE},
            # It signs its certificate itself, as its project has it.
            "insecureSkipTLSVerify": True,
            "groupPriorityMinimum": 100,
            "versionPriority": 100,
        },
    }


def deployment(machine: Machine) -> Document:
    """It runs on as many control plane nodes as CoreDNS has replicas."""
    probe = {"port": PORT, "scheme": "HTTPS"}
    container = {
        "name": "metrics-server",
        "image": IMAGE,
        "args": [f"--{name}={value}" for name, value in FLAGS.items()],
        "ports": [{"containerPort": PORT}],
        "readinessProbe": {"httpGet": {**probe, "path": "/readyz"}, "periodSeconds": 2, "failureThreshold": 5},
        "livenessProbe": {"httpGet": {**probe, "path": "/livez"}, "initialDelaySeconds": 30, "timeoutSeconds": 5},
        "resources": {"requests": {"cpu": "50m", "memory": "64Mi"}},
        "securityContext": {
            **CONFINED,
            "runAsNonRoot": True,
            "runAsUser": 65534,
        },
    }
    pod = {
        "serviceAccountName": NAME,
        "priorityClassName": "system-cluster-critical",
        "securityContext": {"seccompProfile": {"type": "RuntimeDefault"}},
        "containers": [container],
    }
    return replicated(NAME, pod, machine.kubernetes)
