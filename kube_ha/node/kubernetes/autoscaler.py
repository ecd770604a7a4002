"""Kubernetes' cluster-autoscaler on AWS: groups of workers with limits grow while pods wait, and shrink again.

It runs on control plane nodes, in their network: it acts with the machine's role, which may change groups of workers
alone. It finds them by their tags (`components/aws/self_managed/worker_group.py`).
"""

from typing import Final

from kube_ha.node.boot.machine import Machine
from kube_ha.node.kubernetes import kubelet
from kube_ha.node.kubernetes.addons import NAMESPACE
from kube_ha.node.kubernetes.workloads import CONFINED, Document, allowed, bound, budget, leading, rbac, replicated

NAME: Final = "kube-ha-cluster-autoscaler"
IMAGE: Final = "registry.k8s.io/autoscaling/cluster-autoscaler:v1.36.1"
TAG: Final = "k8s.io/cluster-autoscaler"
"""How the tags begin by which it finds groups, and learns what Nodes an empty one has."""
PORT: Final = 8085
LEASE: Final = "cluster-autoscaler"
"""As upstream's own manifests have it: of two that somebody installed, one acts."""
STATUS: Final = "cluster-autoscaler-status"


def flags(machine: Machine) -> dict[str, str]:
    """Its command-line flags."""
    return {
        "cloud-provider": "aws",
        "node-group-auto-discovery": f"asg:tag={TAG}/enabled,{TAG}/{machine.cluster}",
        # Otherwise a Node on which any pod has an emptyDir stays for ever.
        "skip-nodes-with-local-storage": "false",
        "leader-elect-resource-name": LEASE,
        # Asked for its health by this machine's kubelet, and by nobody else.
        "address": f"127.0.0.1:{PORT}",
    }


def objects(machine: Machine) -> list[Document]:
    """All that it consists of, the Deployment first."""
    here = {"name": NAME, "namespace": NAMESPACE}
    return [
        deployment(machine),
        *allowed(NAME, cluster_rules()),
        rbac("Role", here, rules=own_rules()),
        bound(here, "Role", NAME, NAME),
        budget(NAME),
    ]


def cluster_rules() -> list[Document]:
    """It reads what decides where pods can run, taints Nodes and evicts their pods."""
    reads = {
        "": "namespaces nodes persistentvolumeclaims persistentvolumes pods replicationcontrollers services",
        "apps": "daemonsets replicasets statefulsets",
        "batch": "jobs",
        "policy": "poddisruptionbudgets",
        # Without these it waits for ever; upstream's manifests lack them (seen with 1.36.1).
        "resource.k8s.io": "deviceclasses resourceclaims resourceslices",
        "storage.k8s.io": "csidrivers csinodes csistoragecapacities storageclasses volumeattachments",
    }
    return [
        *(
            {"apiGroups": [group], "resources": resources.split(), "verbs": ["get", "list", "watch"]}
            for group, resources in reads.items()
        ),
        {"apiGroups": [""], "resources": ["nodes"], "verbs": ["update"]},
        {"apiGroups": [""], "resources": ["pods/eviction"], "verbs": ["create"]},
        {"apiGroups": [""], "resources": ["pods/status"], "verbs": ["update"]},
        {"apiGroups": ["", "events.k8s.io"], "resources": ["events"], "verbs": ["create", "patch"]},
    ]


def own_rules() -> list[Document]:
    """The lease by which one replica leads, and where it says how it is."""
    maps = {"apiGroups": [""], "resources": ["configmaps"]}
    return [
        *leading(LEASE),
        {**maps, "verbs": ["create", "list", "watch"]},
        {**maps, "resourceNames": [STATUS], "verbs": ["delete", "get", "update"]},
    ]


def deployment(machine: Machine) -> Document:
    """A replica on several control plane nodes, one of which leads."""
    container = {
        "name": "autoscaler",
        "image": IMAGE,
        "command": ["./cluster-autoscaler", *(f"--{name}={value}" for name, value in flags(machine).items())],
        "env": [{"name": "AWS_REGION", "value": kubelet.region(machine.cloud, machine.zone)}],
        "livenessProbe": {
            "httpGet": {"host": "127.0.0.1", "port": PORT, "path": "/health-check"},
            "initialDelaySeconds": 60,
            "periodSeconds": 30,
            "timeoutSeconds": 5,
        },
        "resources": {"requests": {"cpu": "10m", "memory": "100Mi"}},
        "securityContext": CONFINED,
    }
    pod = {
        "serviceAccountName": NAME,
        # For the instance's credentials: pods are one hop too far away for them.
        "hostNetwork": True,
        "priorityClassName": "system-cluster-critical",
        "securityContext": {
            "runAsNonRoot": True,
            "runAsUser": 65534,
            "runAsGroup": 65534,
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        "containers": [container],
    }
    return replicated(NAME, pod, machine.kubernetes)
