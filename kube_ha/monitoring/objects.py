"""The Prometheus operator's objects, and the identity for scraping. Pure.

All of it is in `kube-system`, beside the Secret that scraping takes.
"""

import json
from collections.abc import Iterable
from typing import Any, Final

from kube_ha.control_plane.topology import Topology
from kube_ha.monitoring import alerts, grafana, scraping
from kube_ha.monitoring.dashboards import Dashboard
from kube_ha.monitoring.scraping import Job
from kube_ha.node.kubernetes.monitoring import NAMESPACE

READER: Final = "kube-ha-monitoring"
"""Of the ServiceAccount, of its ClusterRole, and of the Secret with its token."""
GROUP: Final = "rbac.authorization.k8s.io"

Document = dict[str, Any]


def metadata(name: str, **labels: str) -> Document:
    """Of an object in our namespace."""
    return {"name": name, "namespace": NAMESPACE, **({"labels": labels} if labels else {})}


def identity() -> list[Document]:
    """An account that may read metrics and discover targets, and nothing else."""
    finding = {"verbs": ["get", "list", "watch"]}
    rules = [
        {"nonResourceURLs": ["/metrics"], "verbs": ["get"]},
        {"apiGroups": [""], "resources": ["nodes/metrics"], "verbs": ["get"]},
        {"apiGroups": [""], "resources": ["nodes", "services", "pods"], **finding},
        {"apiGroups": ["discovery.k8s.io"], "resources": ["endpointslices"], **finding},
    ]
    token = {**metadata(READER), "annotations": {"kubernetes.io/service-account.name": READER}}
    return [
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata(READER)},
        {"apiVersion": f"{GROUP}/v1", "kind": "ClusterRole", "metadata": {"name": READER}, "rules": rules},
        {
            "apiVersion": f"{GROUP}/v1",
            "kind": "ClusterRoleBinding",
            "metadata": {"name": READER},
            "roleRef": {"apiGroup": GROUP, "kind": "ClusterRole", "name": READER},
            "subjects": [{"kind": "ServiceAccount", "name": READER, "namespace": NAMESPACE}],
        },
        # Kubernetes fills it in, with the CA's certificate beside the token.
        {"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token", "metadata": token},
    ]


def scrape_config(job: Job) -> Document:
    """A job as the operator has it."""
    secure = {
        "scheme": "HTTPS",
        "authorization": {"credentials": {"name": READER, "key": "token"}},
        "tlsConfig": {"ca": {"secret": {"name": READER, "key": "ca.crt"}}},
    }
    return {
        "apiVersion": "monitoring.coreos.com/v1alpha1",
        "kind": "ScrapeConfig",
        "metadata": metadata(f"kube-ha-{job.name.removeprefix('kube-ha-')}"),
        "spec": {
            "jobName": job.name,
            "scrapeInterval": job.interval,
            "scrapeTimeout": job.timeout,
            "metricsPath": job.path,
            **(secure if job.token else {}),
            "kubernetesSDConfigs": [{"role": {"node": "Node", "endpointslice": "EndpointSlice"}[job.role]}],
            "relabelings": [scraping.in_camel_case(rule) for rule in scraping.labelled(job)],
        },
    }


def of_operator(topology: Topology, pages: Iterable[Dashboard]) -> list[Document]:
    """Everything for a cluster with kube-prometheus-stack."""
    return [
        *identity(),
        *map(scrape_config, scraping.jobs(topology)),
        {
            "apiVersion": "monitoring.coreos.com/v1",
            "kind": "PrometheusRule",
            "metadata": metadata("kube-ha"),
            "spec": alerts.rules(topology),
        },
        *(
            {
                "apiVersion": "v1",
                "kind": "ConfigMap",
                # By this label Grafana's sidecar finds it.
                "metadata": metadata(f"kube-ha-dashboard-{page.name}", grafana_dashboard="1"),
                "data": {f"kube-ha-{page.name}.json": json.dumps(grafana.dashboard(page), indent=1)},
            }
            for page in pages
        ),
    ]
