"""Manifests for the EBS CSI driver, and a default StorageClass that encrypts with the stack's KMS key.

The controller runs in the host network of control plane nodes, so that it can use the machine's IAM role. That role is
not reachable from the pod network.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from kube_ha.node.addons.addons import NAMESPACE
from kube_ha.node.addons.storage_class import MANAGED_LABELS, default
from kube_ha.node.addons.workloads import (
    RESTRICTED_SECURITY_CONTEXT,
    Document,
    account_with_cluster_role,
    control_plane_deployment,
    disruption_budget,
    leader_election_rules,
    rbac_object,
    role_binding,
    workload,
)
from kube_ha.node.base.machine import Machine
from kube_ha.node.kubernetes import kubelet

DRIVER: Final = "ebs.csi.aws.com"
STORAGE_CLASS: Final = "encrypted"
ALIAS_PREFIX: Final = "alias/kube-ha/"

REGISTRY: Final = "public.ecr.aws"
DRIVER_IMAGE: Final = f"{REGISTRY}/ebs-csi-driver/aws-ebs-csi-driver:v1.68.1"
SIDECARS: Final = {
    name: f"{REGISTRY}/csi-components/{name}:{version}"
    for name, version in {
        "csi-provisioner": "v6.4.0-eksbuild.6",
        "csi-attacher": "v4.13.0-eksbuild.6",
        "csi-resizer": "v2.3.0-eksbuild.6",
        "csi-node-driver-registrar": "v2.18.0-eksbuild.6",
    }.items()
}
"""Maps each CSI sidecar to its image, as listed in the EBS driver's Helm chart.

The images are pinned by tag, because their multi-architecture digests are published only in the registry. Older
releases with published digests cannot be used, because their images trust a revoked CA.
"""

CONTROLLER: Final = "kube-ha-ebs-controller"
NODE: Final = "kube-ha-ebs-node"

KUBELET: Final = "/var/lib/kubelet"
PLUGIN: Final = f"{KUBELET}/plugins/{DRIVER}"
LEASES: Final = tuple(
    prefix + DRIVER.replace(".", "-") for prefix in ("", "external-attacher-leader-", "external-resizer-")
)
"""Leader election leases of the provisioner, attacher and resizer sidecars."""
RESERVED_ATTACHMENTS: Final = 2
"""Number of a node's EBS attachments that pods cannot use: one for the root volume and one for the etcd volume."""


def encrypted(key: str) -> Document:
    return default(STORAGE_CLASS, DRIVER, {"type": "gp3", "encrypted": "true", "kmsKeyId": key})


def storage_class(machine: Machine) -> Document:
    """Return the StorageClass that encrypts volumes with the stack's KMS key. It refers to the key by its alias."""
    return encrypted(ALIAS_PREFIX + machine.cluster)


def csi_driver() -> Document:
    return {
        "apiVersion": "storage.k8s.io/v1",
        "kind": "CSIDriver",
        "metadata": {"name": DRIVER, "labels": MANAGED_LABELS},
        "spec": {"attachRequired": True, "podInfoOnMount": False, "fsGroupPolicy": "File"},
    }


def objects(machine: Machine) -> list[Document]:
    """Return all objects of the driver except the StorageClass."""
    reads = ["get", "list", "watch"]

    def rule(group: str, resources: str, *extra_verbs: str) -> Document:
        return {"apiGroups": [group], "resources": resources.split(), "verbs": [*reads, *extra_verbs]}

    storage = "storage.k8s.io"
    controller = [
        rule("", "nodes pods"),
        rule("", "persistentvolumes", "create", "delete", "patch"),
        rule("", "persistentvolumeclaims", "update"),
        {"apiGroups": [""], "resources": ["persistentvolumeclaims/status"], "verbs": ["patch"]},
        rule("", "events", "create", "patch", "update"),
        rule(storage, "csinodes storageclasses volumeattributesclasses"),
        rule(storage, "volumeattachments", "patch"),
        {"apiGroups": [storage], "resources": ["volumeattachments/status"], "verbs": ["patch"]},
    ]
    # The node plugin is read-only, because an attacker who escapes a pod on a worker gains its permissions.
    node = [rule("", "nodes"), rule(storage, "csinodes volumeattachments")]
    return [
        csi_driver(),
        *account_with_cluster_role(CONTROLLER, controller),
        rbac_object("Role", {"name": CONTROLLER, "namespace": NAMESPACE}, rules=leader_election_rules(*LEASES)),
        role_binding({"name": CONTROLLER, "namespace": NAMESPACE}, "Role", CONTROLLER, CONTROLLER),
        *account_with_cluster_role(NODE, node),
        disruption_budget(CONTROLLER),
        controller_deployment(machine),
        node_daemon_set(),
    ]


def controller_deployment(machine: Machine) -> Document:
    driver = {
        "endpoint": "unix:///csi/csi.sock",
        # This tag limits the IAM role to the cluster's own volumes, and lets `kube-ha down` find them.
        "k8s-tag-cluster-id": machine.cluster,
        **({"extra-tags": tags} if (tags := machine.kubernetes.workload_tags) else {}),
    }
    common = {"csi-address": "/csi/csi.sock", "leader-election": "true"}
    sidecars = {
        "csi-provisioner": {
            **common, "timeout": "60s", "extra-create-metadata": "true", "default-fstype": "ext4",
        },
        "csi-attacher": {**common, "timeout": "6m"},
        "csi-resizer": {**common, "timeout": "60s", "handle-volume-inuse-error": "false"},
    }  # fmt: skip
    region = {"name": "AWS_REGION", "value": kubelet.region(machine.cloud, machine.zone)}
    containers = [
        _container("driver", DRIVER_IMAGE, driver, "controller", env=[region]),
        *(_container(name, SIDECARS[name], flags) for name, flags in sidecars.items()),
    ]
    pod = {
        "serviceAccountName": CONTROLLER,
        # The instance metadata hop limit blocks credentials for pods outside the host network.
        "hostNetwork": True,
        "priorityClassName": "system-cluster-critical",
        "securityContext": {
            "runAsNonRoot": True, "runAsUser": 1000, "runAsGroup": 1000, "fsGroup": 1000,
            "seccompProfile": {"type": "RuntimeDefault"},
        },
        "containers": containers,
        "volumes": [{"name": "csi", "emptyDir": {}}],
    }  # fmt: skip
    return control_plane_deployment(CONTROLLER, pod, machine.kubernetes)


def node_daemon_set() -> Document:
    """Return the node plugin's DaemonSet, which formats and mounts volumes.

    The plugin identifies its machine from the Node, so it needs neither instance metadata nor an IAM role.
    """
    driver = {
        "endpoint": "unix:///csi/csi.sock",
        "csi-mount-point-prefix": f"{KUBELET}/plugins/kubernetes.io/csi/{DRIVER}/",
        "metadata-sources": "kubernetes",
        "reserved-volume-attachments": str(RESERVED_ATTACHMENTS),
    }
    registrar = {"csi-address": "/csi/csi.sock", "kubelet-registration-path": f"{PLUGIN}/csi.sock"}
    name = {"name": "CSI_NODE_NAME", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}}
    plugin = _container("driver", DRIVER_IMAGE, driver, "node", env=[name])
    plugin["securityContext"] = {"privileged": True, "readOnlyRootFilesystem": True}
    plugin["volumeMounts"] += [
        {"name": "kubelet", "mountPath": KUBELET, "mountPropagation": "Bidirectional"},
        {"name": "devices", "mountPath": "/dev"},
    ]
    # During a drain, the plugin waits until volumes are detached. Otherwise the next Node waits minutes for them.
    plugin["lifecycle"] = {"preStop": {"exec": {"command": ["/bin/aws-ebs-csi-driver", "pre-stop-hook"]}}}
    registrar_container = _container("registrar", SIDECARS["csi-node-driver-registrar"], registrar)
    registrar_container["volumeMounts"].append({"name": "registration", "mountPath": "/registration"})
    folders = {
        "csi": (PLUGIN, "DirectoryOrCreate"),
        "kubelet": (KUBELET, "Directory"),
        "registration": (f"{KUBELET}/plugins_registry", "Directory"),
        "devices": ("/dev", "Directory"),
    }
    pod = {
        "serviceAccountName": NODE,
        "priorityClassName": "system-node-critical",
        "securityContext": {"runAsUser": 0, "seccompProfile": {"type": "RuntimeDefault"}},
        "nodeSelector": {"kubernetes.io/os": "linux"},
        "tolerations": [{"operator": "Exists"}],
        "containers": [plugin, registrar_container],
        "volumes": [{"name": key, "hostPath": {"path": path, "type": kind}} for key, (path, kind) in folders.items()],
    }
    return workload("DaemonSet", NODE, pod, updateStrategy={"rollingUpdate": {"maxUnavailable": "10%"}})


def _container(name: str, image: str, flags: Mapping[str, str], *mode: str, env: Sequence[Document] = ()) -> Document:
    return {
        "name": name,
        "image": image,
        "args": [*mode, *(f"--{flag}={value}" for flag, value in flags.items())],
        "env": list(env),
        "resources": {"requests": {"cpu": "10m", "memory": "40Mi"}},
        "securityContext": RESTRICTED_SECURITY_CONTEXT,
        "volumeMounts": [{"name": "csi", "mountPath": "/csi"}],
    }
