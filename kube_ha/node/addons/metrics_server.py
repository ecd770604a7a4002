"""Manifests for metrics-server, which serves `kubectl top` and pod autoscaling.

It runs on control plane nodes, which exist before any worker and have its image preloaded.
"""

from collections.abc import Mapping
from typing import Any, Final

from kube_ha.node.addons.addons import NAMESPACE
from kube_ha.node.addons.workloads import (
    GROUP,
    RESTRICTED_SECURITY_CONTEXT,
    Document,
    control_plane_deployment,
    disruption_budget,
    rbac_object,
    role_binding,
    service_account,
)
from kube_ha.node.base.machine import Machine

VERSION: Final = "0.9.2"
IMAGE: Final = f"registry.k8s.io/metrics-server/metrics-server:v{VERSION}"

NAME: Final = "kube-ha-metrics-server"
"""Name of metrics-server's Kubernetes objects.

It differs from the name in the upstream manifests, so that kube-ha does not overwrite a user's own installation.
"""
API: Final = "v1beta1.metrics.k8s.io"
"""Name of the APIService for the metrics API. A cluster has only one, so only one metrics-server can serve that API."""

PORT: Final = 10250

FLAGS: Final = {
    # Keep the certificate in memory. An emptyDir volume would block `kubectl drain` without an extra flag.
    "cert-dir": "",
    "secure-port": str(PORT),
    # Kubelet certificates include the node's IP address and are signed by the cluster CA, which every pod trusts.
    "kubelet-preferred-address-types": "InternalIP",
    "kubelet-use-node-status-port": "true",
    "metric-resolution": "15s",
}


def is_managed(service: Mapping[str, Any]) -> bool:
    """Return whether an APIService points to kube-ha's metrics-server."""
    return bool((service["spec"].get("service") or {}).get("name") == NAME)


def objects(machine: Machine) -> list[Document]:
    """Return all objects of metrics-server except the APIService."""
    metadata = {"name": NAME, "namespace": NAMESPACE}
    reads = {"verbs": ["get", "list", "watch"]}
    node_metrics = {"apiGroups": [""], "resources": ["nodes/metrics"], "verbs": ["get"]}
    user_rule = {"apiGroups": ["metrics.k8s.io"], "resources": ["nodes", "pods"], **reads}
    aggregated = {f"{GROUP}/aggregate-to-{role}": "true" for role in ("admin", "edit", "view")}
    return [
        service_account(NAME),
        rbac_object(
            "ClusterRole",
            {"name": NAME},
            rules=[node_metrics, {"apiGroups": [""], "resources": ["nodes", "pods"], **reads}],
        ),
        rbac_object("ClusterRole", {"name": f"{NAME}:users", "labels": aggregated}, rules=[user_rule]),
        role_binding({"name": NAME}, "ClusterRole", NAME, NAME),
        role_binding({"name": f"{NAME}:auth-delegator"}, "ClusterRole", "system:auth-delegator", NAME),
        role_binding(metadata, "Role", "extension-apiserver-authentication-reader", NAME),
        {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": metadata,
            "spec": {"selector": {"k8s-app": NAME}, "ports": [{"port": 443, "targetPort": PORT}]},
        },
        disruption_budget(NAME),
        deployment(machine),
    ]


def api_service() -> Document:
    """Return the APIService for the metrics API.

    Create it only after metrics-server is running, because an unavailable APIService blocks the deletion of namespaces.
    """
    return {
        "apiVersion": "apiregistration.k8s.io/v1",
        "kind": "APIService",
        "metadata": {"name": API},
        "spec": {
            "group": API.partition(".")[2],
            "version": API.partition(".")[0],
            "service": {"name": NAME, "namespace": NAMESPACE},
            # metrics-server uses a self-signed certificate, as in the upstream manifests.
            "insecureSkipTLSVerify": True,
            "groupPriorityMinimum": 100,
            "versionPriority": 100,
        },
    }


def deployment(machine: Machine) -> Document:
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
            **RESTRICTED_SECURITY_CONTEXT,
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
    return control_plane_deployment(NAME, pod, machine.kubernetes)
