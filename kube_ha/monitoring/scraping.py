"""The scrape jobs: one table, for Prometheus' configuration and for its operator's objects. Pure.

Everything that is not a Node is found by the Service `kube-ha-etcd`, which the masters keep.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.control_plane.topology import Topology
from kube_ha.node.health import AGENT_PORT, API_PORT
from kube_ha.node.kubernetes.monitoring import AGENT, ETCD_METRICS, NAMESPACE, SERVICE

INTERVAL: Final = "15s"
TIMEOUT: Final = "5s"
"""A target that is silent is down by its next scrape: an outage is told that much sooner."""
PROMPT: Final = "2s"
"""For what agents have found, which they bring up to date as often."""
KUBELET_PORT: Final = 10250

Document = dict[str, Any]


@dataclass(frozen=True, kw_only=True)
class Job:
    """Targets of one kind: control plane nodes, all Nodes, or the endpoints of a Service."""

    name: str
    """As the Kubernetes and etcd mixins call it."""
    port: int = 0
    path: str = "/metrics"
    token: bool = False
    """Whether it is asked by TLS, with a token."""
    workers: bool = False
    """Whether workers are targets too."""
    service: tuple[str, str, str] | None = None
    """Namespace, name and port, where targets are endpoints."""
    called: str = ""
    """The job that its targets belong to, where another one has the name."""
    interval: str = INTERVAL
    timeout: str = TIMEOUT

    @property
    def role(self) -> str:
        """Of Prometheus' discovery."""
        return "endpointslice" if self.service else "node"


MASTERS: Final = (
    Job(name="apiserver", port=API_PORT, token=True),
    Job(name="kube-controller-manager", port=AGENT_PORT, path="/metrics/kube-controller-manager"),
    Job(name="kube-scheduler", port=AGENT_PORT, path="/metrics/kube-scheduler"),
    Job(name="kube-ha", port=AGENT_PORT, interval=PROMPT, timeout=PROMPT),
    Job(name="etcd", service=(NAMESPACE, SERVICE, ETCD_METRICS)),
)
MEMBERS: Final = Job(name="kube-ha-members", service=(NAMESPACE, SERVICE, AGENT), called="kube-ha")
"""Agents of members that are no masters."""
API: Final = Job(name="apiserver", service=("default", "kubernetes", "https"), token=True)
NODES: Final = Job(name="kubelet-resources", port=KUBELET_PORT, path="/metrics/resource", token=True, workers=True)


def jobs(topology: Topology) -> Sequence[Job]:
    """Those of a control plane; a managed one's components are its cloud's to watch, but for the API."""
    if not topology.members:
        return (API, NODES)
    return (*MASTERS, *([MEMBERS] if topology.external_etcd else []), NODES)


def labelled(job: Job) -> list[Document]:
    """Which of what is found is a target, its address, and what its metrics are labelled with."""
    if job.service is None:
        node = "__meta_kubernetes_node"
        return [
            *([] if job.workers else [keep("true", f"{node}_labelpresent_node_role_kubernetes_io_control_plane")]),
            copy(f"{node}_address_InternalIP", "__address__", f"$1:{job.port}"),
            copy(f"{node}_name", "machine"),
            copy(f"{node}_label_topology_kubernetes_io_zone", "zone"),
        ]
    endpoint = "__meta_kubernetes_endpointslice"
    return [
        keep(
            ";".join(job.service),
            "__meta_kubernetes_namespace",
            f"{endpoint}_label_kubernetes_io_service_name",
            f"{endpoint}_port_name",
        ),
        copy(f"{endpoint}_endpoint_hostname", "machine"),
        copy(f"{endpoint}_label_topology_kubernetes_io_zone", "zone"),
        *([{"target_label": "job", "replacement": job.called}] if job.called else []),
    ]


def keep(wanted: str, *labels: str) -> Document:
    """Targets whose labels are these."""
    return {"source_labels": list(labels), "regex": wanted, "action": "keep"}


def copy(source: str, target: str, replacement: str = "$1") -> Document:
    """A label out of another."""
    return {"source_labels": [source], "target_label": target, "replacement": replacement}


@dataclass(frozen=True)
class Identity:
    """Files by which Prometheus is known to a cluster that it runs outside of; inside it has its own."""

    kubeconfig: str
    token: str
    authority: str


INSIDE: Final = Identity(
    "",
    "/var/run/secrets/kubernetes.io/serviceaccount/token",
    "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt",
)


def configuration(topology: Topology, identity: Identity = INSIDE) -> Document:
    """`scrape_configs` and what goes with them, as Prometheus reads it."""
    where = {"kubeconfig_file": identity.kubeconfig} if identity.kubeconfig else {}
    secure = {
        "scheme": "https",
        "authorization": {"credentials_file": identity.token},
        "tls_config": {"ca_file": identity.authority},
    }
    return {
        "global": {"scrape_interval": INTERVAL, "scrape_timeout": TIMEOUT},
        "scrape_configs": [
            {
                "job_name": job.name,
                "metrics_path": job.path,
                "scrape_interval": job.interval,
                "scrape_timeout": job.timeout,
                **(secure if job.token else {}),
                "kubernetes_sd_configs": [{"role": job.role, **where}],
                "relabel_configs": labelled(job),
            }
            for job in jobs(topology)
        ],
    }


def in_camel_case(rule: Mapping[str, Any]) -> Document:
    """A relabelling as the operator's objects have it."""
    names = {"source_labels": "sourceLabels", "target_label": "targetLabel"}
    return {names.get(name, name): value for name, value in rule.items()}
