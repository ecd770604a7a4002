"""Manifests for the cloud controller manager, which initializes Nodes and deletes the Nodes of terminated machines.

The Service load balancer controller is optional. The route controller is off, because it supports only one route table.
The agent's `routes` step maintains a route table in each zone instead.
"""

from typing import Final

from kube_ha.node.addons import service_balancers
from kube_ha.node.addons.addons import NAMESPACE
from kube_ha.node.addons.workloads import (
    GROUP,
    RESTRICTED_SECURITY_CONTEXT,
    Document,
    leader_election_rules,
    rbac_object,
    role_binding,
    service_account,
    workload,
)
from kube_ha.node.base.defaults import LEADER_ELECTION
from kube_ha.node.base.machine import Machine
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.kubernetes import kubelet

REPOSITORIES: Final = {"aws": "registry.k8s.io/provider-aws/cloud-controller-manager"}
"""Image repository of each cloud's cloud controller manager. Clouds that are not listed run none."""
IMAGES: Final = {"aws": {"v1.37": f"{REPOSITORIES['aws']}:v1.37.0", "v1.36": f"{REPOSITORIES['aws']}:v1.36.1"}}
"""Image for each cloud and Kubernetes minor version, if the machine's configuration names no version."""

NAME: Final = "cloud-controller-manager"
CONFIGURATION: Final = "/etc/kube-ha/cloud.conf"
PORT: Final = 10258
"""Default HTTPS port of the cloud controller manager."""

CONTROLLERS: Final = ("cloud-node-controller", "cloud-node-lifecycle-controller")

MASTERS: Final[Document] = {"apiGroup": GROUP, "kind": "User", "name": "system:kube-controller-manager"}
"""RBAC subject that the agents on control plane nodes use to release leader election Leases.

An agent releases the Lease of a stopped cloud controller manager. See `kubernetes/leases.py`.
"""


def manifests(machine: Machine) -> list[Document]:
    if machine.cloud not in IMAGES:
        return []
    return [service_account(NAME), *permissions(), configuration(machine), daemon_set(machine)]


def flags(machine: Machine) -> dict[str, str]:
    balancing = [service_balancers.CONTROLLER] if machine.kubernetes.load_balancers else []
    return {
        "cloud-provider": machine.cloud,
        "cloud-config": CONFIGURATION,
        "cluster-name": machine.cluster,
        "controllers": ",".join([*CONTROLLERS, *balancing]),
        # Only the local kubelet needs this port, for health checks.
        "bind-address": "127.0.0.1",
        "secure-port": str(PORT),
        "webhook-secure-port": "0",
        "profiling": "false",
        **LEADER_ELECTION,
    }


def permissions() -> list[Document]:
    nodes = {"apiGroups": [""], "resources": ["nodes"], "verbs": ["get", "list", "watch", "patch", "update", "delete"]}
    status = {"apiGroups": [""], "resources": ["nodes/status"], "verbs": ["patch"]}
    events = {"apiGroups": ["", "events.k8s.io"], "resources": ["events"], "verbs": ["create", "patch", "update"]}
    cluster = f"kube-ha:{NAME}"
    return [
        rbac_object("ClusterRole", {"name": cluster}, rules=[nodes, status, events]),
        role_binding({"name": cluster}, "ClusterRole", cluster, NAME),
        rbac_object("Role", _metadata(), rules=leader_election_rules(NAME)),
        role_binding(_metadata(), "Role", NAME, NAME, MASTERS),
        # This role lets its HTTPS endpoint read the client CAs to trust.
        role_binding(
            {**_metadata(), "name": f"{NAME}-authentication"}, "Role", "extension-apiserver-authentication-reader", NAME
        ),
    ]


def load_balancer_permissions() -> list[Document]:
    """Return the RBAC objects that let the cloud controller manager manage Services of type LoadBalancer.

    It needs them to update a Service's addresses and finalizer.
    """
    name = f"kube-ha:{NAME}:{service_balancers.CONTROLLER}"
    services = {"apiGroups": [""], "resources": ["services"], "verbs": ["get", "list", "watch"]}
    status = {"apiGroups": [""], "resources": ["services/status"], "verbs": ["patch"]}
    return [
        rbac_object("ClusterRole", {"name": name}, rules=[services, status]),
        role_binding({"name": name}, "ClusterRole", name, NAME),
    ]


def configuration(machine: Machine) -> Document:
    """Return the ConfigMap with the cloud controller manager's configuration.

    The configuration contains the cluster's name, so EC2 instances do not need a tag with that name.
    """
    region = kubelet.region(machine.cloud, machine.zone)
    content = f"[Global]\nRegion = {region}\nKubernetesClusterID = {machine.cluster}\n"
    if machine.kubernetes.load_balancers:
        content += service_balancers.CONFIGURATION
    return {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": _metadata(),
        "data": {CONFIGURATION.rpartition("/")[2]: content},
    }


def image(machine: Machine) -> str:
    if version := machine.kubernetes.cloud_controller:
        return f"{REPOSITORIES[machine.cloud]}:v{version}"
    return IMAGES[machine.cloud][machine.kubernetes.version.rpartition(".")[0]]


def daemon_set(machine: Machine) -> Document:
    """Return the DaemonSet. It runs on control plane nodes before Nodes are initialized or a pod network exists."""
    folder = CONFIGURATION.rpartition("/")[0]
    container = {
        "name": NAME,
        "image": image(machine),
        "args": [f"--{name}={value}" for name, value in flags(machine).items()],
        # Use the local API server without kube-proxy, as the other controllers do.
        "env": [
            {"name": "KUBERNETES_SERVICE_HOST", "valueFrom": {"fieldRef": {"fieldPath": "status.hostIP"}}},
            {"name": "KUBERNETES_SERVICE_PORT", "value": str(API_PORT)},
        ],
        "livenessProbe": {
            "httpGet": {"host": "127.0.0.1", "port": PORT, "path": "/healthz", "scheme": "HTTPS"},
            "initialDelaySeconds": 20,
            "timeoutSeconds": 15,
            "failureThreshold": 8,
        },
        "resources": {"requests": {"cpu": "50m", "memory": "64Mi"}},
        "securityContext": {
            **RESTRICTED_SECURITY_CONTEXT,
            "runAsNonRoot": True,
            # AWS's image does not set a user.
            "runAsUser": 65532,
            "runAsGroup": 65532,
        },
        "volumeMounts": [{"name": "configuration", "mountPath": folder, "readOnly": True}],
    }
    pod = {
        "serviceAccountName": NAME,
        # The instance metadata hop limit also blocks credentials for pods outside the host network.
        "hostNetwork": True,
        "priorityClassName": "system-node-critical",
        "securityContext": {"seccompProfile": {"type": "RuntimeDefault"}},
        "nodeSelector": {"node-role.kubernetes.io/control-plane": ""},
        "tolerations": [{"operator": "Exists"}],
        "containers": [container],
        "volumes": [{"name": "configuration", "configMap": {"name": NAME}}],
    }
    return workload("DaemonSet", NAME, pod)


def _metadata() -> Document:
    return {"name": NAME, "namespace": NAMESPACE}
