"""The cloud's controller manager: what tells Nodes what their machines are, and removes those of machines that ended.

Of its controllers two run: the one that initialises Nodes and the one that deletes them; where the stack wants it the
one that makes load balancers for Services too. Routes to pods are the agents' (`agent/routes.py`), which serve a route
table in each zone where its own knows one alone.
"""

from typing import Final

from kube_ha.node.boot.machine import Machine
from kube_ha.node.health import API_PORT
from kube_ha.node.kubernetes import kubelet, service_balancers
from kube_ha.node.kubernetes.addons import NAMESPACE
from kube_ha.node.kubernetes.kubeadm import LEADER_ELECTION
from kube_ha.node.kubernetes.workloads import CONFINED, GROUP, Document, account, bound, leading, rbac, workload

IMAGES: Final = {
    "aws": {
        minor: f"registry.k8s.io/provider-aws/cloud-controller-manager:v{version}"
        for minor, version in {"v1.37": "1.37.0", "v1.36": "1.36.1"}.items()
    }
}
"""Cloud → its controller's image by Kubernetes' minor version; machines have it. The other clouds have none."""

NAME: Final = "cloud-controller-manager"
CONFIGURATION: Final = "/etc/kube-ha/cloud.conf"
PORT: Final = 10258
"""Its own default."""

CONTROLLERS: Final = ("cloud-node-controller", "cloud-node-lifecycle-controller")

MASTERS: Final[Document] = {"apiGroup": GROUP, "kind": "User", "name": "system:kube-controller-manager"}
"""As whom a master gives the lease back (`agent/leases.py`)."""


def manifests(machine: Machine) -> list[Document]:
    """A replica on each master, one of which leads; nothing where the cloud has no controller."""
    if machine.cloud not in IMAGES:
        return []
    return [account(NAME), *permissions(), configuration(machine), daemon_set(machine)]


def flags(machine: Machine) -> dict[str, str]:
    """Its command-line flags."""
    balancing = [service_balancers.CONTROLLER] if machine.kubernetes.load_balancers else []
    return {
        "cloud-provider": machine.cloud,
        "cloud-config": CONFIGURATION,
        "cluster-name": machine.cluster,
        "controllers": ",".join([*CONTROLLERS, *balancing]),
        # Asked for its health by this machine's kubelet, and by nobody else.
        "bind-address": "127.0.0.1",
        "secure-port": str(PORT),
        "webhook-secure-port": "0",
        "profiling": "false",
        **LEADER_ELECTION,
    }


def permissions() -> list[Document]:
    """Its permissions: Nodes and events, and one Lease."""
    nodes = {"apiGroups": [""], "resources": ["nodes"], "verbs": ["get", "list", "watch", "patch", "update", "delete"]}
    status = {"apiGroups": [""], "resources": ["nodes/status"], "verbs": ["patch"]}
    events = {"apiGroups": ["", "events.k8s.io"], "resources": ["events"], "verbs": ["create", "patch", "update"]}
    cluster = f"kube-ha:{NAME}"
    return [
        rbac("ClusterRole", {"name": cluster}, rules=[nodes, status, events]),
        bound({"name": cluster}, "ClusterRole", cluster, NAME),
        rbac("Role", _metadata(), rules=leading(NAME)),
        bound(_metadata(), "Role", NAME, NAME, MASTERS),
        # Whose certificates its own endpoint trusts.
        bound(
            {**_metadata(), "name": f"{NAME}-authentication"}, "Role", "extension-apiserver-authentication-reader", NAME
        ),
    ]


def permissions_to_balance() -> list[Document]:
    """Its further permissions if it makes load balancers: telling Services where they are reached, and keeping
    those whose load balancer is still there."""
    name = f"kube-ha:{NAME}:{service_balancers.CONTROLLER}"
    services = {"apiGroups": [""], "resources": ["services"], "verbs": ["get", "list", "watch"]}
    status = {"apiGroups": [""], "resources": ["services/status"], "verbs": ["patch"]}
    return [
        rbac("ClusterRole", {"name": name}, rules=[services, status]),
        bound({"name": name}, "ClusterRole", name, NAME),
    ]


def configuration(machine: Machine) -> Document:
    """Its configuration file, which names the cluster, so that no instance needs a tag for it."""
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


def daemon_set(machine: Machine) -> Document:
    """It runs on control plane nodes alone, before any Node is initialised and any pod network is there."""
    folder = CONFIGURATION.rpartition("/")[0]
    container = {
        "name": NAME,
        "image": IMAGES[machine.cloud][machine.kubernetes.version.rpartition(".")[0]],
        "args": [f"--{name}={value}" for name, value in flags(machine).items()],
        # This master's own API server, as the other controllers have it, without kube-proxy in between.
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
            **CONFINED,
            "runAsNonRoot": True,
            # AWS's image names nobody.
            "runAsUser": 65532,
            "runAsGroup": 65532,
        },
        "volumeMounts": [{"name": "configuration", "mountPath": folder, "readOnly": True}],
    }
    pod = {
        "serviceAccountName": NAME,
        # Also for the instance's credentials: pods are one hop too far away for them.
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
