"""Building blocks of the cluster's add-ons: accounts, permissions, and placement of pods. Pure."""

from typing import Any, Final

from kube_ha.node.boot.machine import Kubernetes
from kube_ha.node.kubernetes.addons import NAMESPACE, replicas

GROUP: Final = "rbac.authorization.k8s.io"
CONTROL_PLANE: Final = "node-role.kubernetes.io/control-plane"

Document = dict[str, Any]

ON_CONTROL_PLANE: Final[Document] = {
    "nodeSelector": {CONTROL_PLANE: ""},
    "tolerations": [{"key": CONTROL_PLANE, "effect": "NoSchedule"}],
}
"""Of pods that run there alone."""

CONFINED: Final[Document] = {
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "readOnlyRootFilesystem": True,
}
"""Of containers that do nothing to their node."""


def account(name: str) -> Document:
    """Its ServiceAccount."""
    return {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": name, "namespace": NAMESPACE}}


def rbac(kind: str, metadata: Document, **content: Any) -> Document:
    """A role, or who has one."""
    return {"apiVersion": f"{GROUP}/v1", "kind": kind, "metadata": metadata, **content}


def bound(metadata: Document, kind: str, role: str, account: str, *others: Document) -> Document:
    """An account, and others, that have a role; in one namespace where `metadata` names it."""
    return rbac(
        "RoleBinding" if "namespace" in metadata else "ClusterRoleBinding",
        metadata,
        roleRef={"apiGroup": GROUP, "kind": kind, "name": role},
        subjects=[{"kind": "ServiceAccount", "name": account, "namespace": NAMESPACE}, *others],
    )


def allowed(name: str, rules: list[Document]) -> list[Document]:
    """An account, and what it may do everywhere."""
    return [
        account(name),
        rbac("ClusterRole", {"name": name}, rules=rules),
        bound({"name": name}, "ClusterRole", name, name),
    ]


def leading(*leases: str) -> list[Document]:
    """The permissions to elect a leader by these leases."""
    lease = {"apiGroups": ["coordination.k8s.io"], "resources": ["leases"]}
    return [{**lease, "verbs": ["create"]}, {**lease, "resourceNames": list(leases), "verbs": ["get", "update"]}]


def workload(kind: str, name: str, pod: Document, **spec: Any) -> Document:
    """A Deployment or a DaemonSet of such pods."""
    labels = {"k8s-app": name}
    template = {"metadata": {"labels": labels}, "spec": pod}
    return {
        "apiVersion": "apps/v1",
        "kind": kind,
        "metadata": {"name": name, "namespace": NAMESPACE, "labels": labels},
        "spec": {**spec, "selector": {"matchLabels": labels}, "template": template},
    }


def replicated(name: str, pod: Document, kubernetes: Kubernetes) -> Document:
    """A Deployment on as many control plane nodes as CoreDNS has replicas."""
    apart = {"labelSelector": {"matchLabels": {"k8s-app": name}}, "topologyKey": "kubernetes.io/hostname"}
    affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}}
    # A new one may have no other node to go to.
    strategy = {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    pods = {**pod, **ON_CONTROL_PLANE, "affinity": affinity}
    return workload("Deployment", name, pods, replicas=replicas(kubernetes), strategy=strategy)


def budget(name: str) -> Document:
    """One of its pods at a time may be evicted."""
    return {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": name, "namespace": NAMESPACE},
        "spec": {"maxUnavailable": 1, "selector": {"matchLabels": {"k8s-app": name}}},
    }
