"""The default StorageClass of a local stack: folders on the node that a pod runs on, by local-path-provisioner.

The local cloud keeps them when it replaces the machine (`local/provider/roots.py`), and a new machine takes the old
one's name, by which volumes find their node.
"""

import json
from typing import Final

from kube_ha.node.kubernetes.addons import NAMESPACE
from kube_ha.node.kubernetes.storage_class import default
from kube_ha.node.kubernetes.workloads import CONFINED, ON_CONTROL_PLANE, Document, account, bound, rbac, workload

VERSION: Final = "0.0.37"
IMAGE: Final = f"localhost/kube-ha/local-path-provisioner:v{VERSION}"
"""Made here, of the project's program and a shell: its own image lacks what makes a folder. Every machine has it."""

NAME: Final = "kube-ha-local-path"
"""Not its project's own name for it: whoever installed it by hand keeps theirs."""
PROVISIONER: Final = "kube-ha/local-path"
STORAGE_CLASS: Final = "local-path"
FOLDER: Final = "/var/lib/volumes"
"""Of a machine; the local cloud keeps what is in it."""

PORT: Final = 8080

CONFIGURATION: Final = {"nodePathMap": [{"node": "DEFAULT_PATH_FOR_NON_LISTED_NODES", "paths": [FOLDER]}]}
SCRIPTS: Final = {
    # Anybody's pod may write to its own volume, whatever its user.
    "setup": 'set -eu\nmkdir -m 0777 -p "$VOL_DIR"\n',
    "teardown": 'set -eu\nrm -rf "$VOL_DIR"\n',
}


def storage_class() -> Document:
    """For claims that name none."""
    return default(STORAGE_CLASS, PROVISIONER, {}, grows=False)


def objects() -> list[Document]:
    """The provisioner, which makes and removes the folders."""
    metadata = {"name": NAME, "namespace": NAMESPACE}
    reads = ["get", "list", "watch"]
    changes = [*reads, "create", "patch", "update", "delete"]
    cluster = [
        {"apiGroups": [""], "resources": ["nodes", "persistentvolumeclaims"], "verbs": reads},
        {"apiGroups": [""], "resources": ["persistentvolumes"], "verbs": changes},
        {"apiGroups": [""], "resources": ["events"], "verbs": ["create", "patch"]},
        {"apiGroups": ["storage.k8s.io"], "resources": ["storageclasses"], "verbs": reads},
    ]
    own = [
        {"apiGroups": [""], "resources": ["configmaps", "pods/log"], "verbs": reads},
        {"apiGroups": [""], "resources": ["pods"], "verbs": changes},
    ]
    data = {"config.json": json.dumps(CONFIGURATION), "helperPod.yaml": json.dumps(helper()), **SCRIPTS}
    return [
        account(NAME),
        rbac("ClusterRole", {"name": NAME}, rules=cluster),
        bound({"name": NAME}, "ClusterRole", NAME, NAME),
        rbac("Role", metadata, rules=own),
        bound(metadata, "Role", NAME, NAME),
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data},
        deployment(),
    ]


def helper() -> Document:
    """The pod that makes or removes a folder on its node."""
    container = {"name": "helper-pod", "image": IMAGE, "imagePullPolicy": "Never"}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": f"{NAME}-helper", "labels": {"k8s-app": NAME}},
        "spec": {
            "priorityClassName": "system-node-critical",
            "tolerations": [{"operator": "Exists"}],
            "containers": [container],
        },
    }


def deployment() -> Document:
    """The provisioner runs on a control plane node, which is there before any worker."""
    flags = {
        "provisioner-name": PROVISIONER,
        "namespace": NAMESPACE,
        "configmap-name": NAME,
        "service-account-name": NAME,
        "health-port": str(PORT),
    }
    container = {
        "name": "local-path-provisioner",
        "image": IMAGE,
        "imagePullPolicy": "Never",
        "args": ["start", *(f"--{name}={value}" for name, value in flags.items())],
        "readinessProbe": {"httpGet": {"path": "/ready", "port": PORT}},
        "livenessProbe": {"httpGet": {"path": "/health", "port": PORT}, "initialDelaySeconds": 10},
        "resources": {"requests": {"cpu": "10m", "memory": "32Mi"}},
        "securityContext": {
            **CONFINED,
            "runAsNonRoot": True,
            "runAsUser": 65532,
        },
    }
    away = {"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 30}
    pod = {
        "serviceAccountName": NAME,
        "priorityClassName": "system-cluster-critical",
        "securityContext": {"seccompProfile": {"type": "RuntimeDefault"}},
        **ON_CONTROL_PLANE,
        "tolerations": [
            *ON_CONTROL_PLANE["tolerations"],
            *({"key": f"node.kubernetes.io/{state}", **away} for state in ("not-ready", "unreachable")),
        ],
        "containers": [container],
    }
    # Two at once would both answer a claim.
    return workload("Deployment", NAME, pod, replicas=1, strategy={"type": "Recreate"})
