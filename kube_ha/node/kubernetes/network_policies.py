"""Enforcement of NetworkPolicies on our pod network: kube-network-policies, on every Node.

The kernel hands the first packet of each connection from or to a pod that a policy selects to it, by a queue. It fails
open: while it does not run, connections are not judged. Otherwise a restart of it would be an outage of every such pod.
"""

from typing import Final

from kube_ha.node.boot.machine import Machine
from kube_ha.node.health import HTTP2_IDLE_SECONDS
from kube_ha.node.kubernetes.workloads import CONFINED, Document, account, bound, rbac, workload

VERSION: Final = "0.8.0"
IMAGE: Final = f"registry.k8s.io/networking/kube-network-policies:v{VERSION}"

NAME: Final = "kube-ha-network-policies"
"""Not its project's own name for it: whoever installed it by hand before goes on having both."""

RUNTIME: Final = "/var/run/nri"
"""The socket on which containerd says which address a pod got, before the API does."""

FLAGS: Final = {
    "fail-open": "true",
    "hostname-override": "$(NODE)",
    # It is in the Node's own network.
    "metrics-bind-address": "127.0.0.1:9080",
}


def enforced(machine: Machine) -> bool:
    """Whether it is there. A network plugin of the user's enforces policies itself, or does not."""
    return machine.kubernetes.pod_network and machine.kubernetes.network_policies


def manifests(machine: Machine) -> list[Document]:
    """The installed objects."""
    return objects() if enforced(machine) else []


def objects() -> list[Document]:
    """All that it consists of."""
    reads = {"verbs": ["list", "watch"]}
    rules = [
        {"apiGroups": [""], "resources": ["pods", "namespaces"], **reads},
        {"apiGroups": ["networking.k8s.io"], "resources": ["networkpolicies"], **reads},
    ]
    return [
        account(NAME),
        rbac("ClusterRole", {"name": NAME}, rules=rules),
        bound({"name": NAME}, "ClusterRole", NAME, NAME),
        daemon_set(),
    ]


def daemon_set() -> Document:
    """It runs on every Node, from its first moment on."""
    container = {
        "name": "kube-network-policies",
        "image": IMAGE,
        "command": ["/bin/netpol"],
        "args": [f"--{name}={value}" for name, value in FLAGS.items()],
        "env": [
            {"name": "NODE", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}},
            {"name": "HTTP2_READ_IDLE_TIMEOUT_SECONDS", "value": str(HTTP2_IDLE_SECONDS)},
            {"name": "HTTP2_PING_TIMEOUT_SECONDS", "value": str(HTTP2_IDLE_SECONDS)},
        ],
        "resources": {"requests": {"cpu": "25m", "memory": "50Mi"}},
        "securityContext": {**CONFINED, "capabilities": {"drop": ["ALL"], "add": ["NET_ADMIN"]}},
        "volumeMounts": [{"name": "runtime", "mountPath": RUNTIME}],
    }
    pod = {
        "serviceAccountName": NAME,
        "hostNetwork": True,
        "priorityClassName": "system-node-critical",
        "securityContext": {"seccompProfile": {"type": "RuntimeDefault"}},
        "nodeSelector": {"kubernetes.io/os": "linux"},
        "tolerations": [{"operator": "Exists"}],
        "containers": [container],
        "volumes": [{"name": "runtime", "hostPath": {"path": RUNTIME}}],
    }
    return workload("DaemonSet", NAME, pod)
