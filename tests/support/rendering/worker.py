"""A worker's rendered user data."""

import json
from typing import Any

import yaml

from kube_ha.control_plane import worker_user_data
from kube_ha.node.kubernetes.kubelet import Host
from kube_ha.node.workers import join_document, specification, worker
from tests.support.rendering.fixtures import CLOUD

TOKEN = "abcdef.0123456789abcdef"  # noqa: S105 not a real token


def make_worker(host: Host = CLOUD, **own: Any) -> specification.Worker:
    zone = {"topology.kubernetes.io/region": "local", "topology.kubernetes.io/zone": "zone-a"}
    fields = {"token": TOKEN, "pod_cidr": "10.244.0.0/16", "labels": zone, **own}
    return specification.Worker(
        endpoint="10.77.0.10:6443",
        authority_hash="sha256:" + "0" * 64,
        service_cidr="10.96.0.0/16",
        host=host,
        **fields,
    )


def config(host: Host = CLOUD, **own: Any) -> dict[str, Any]:
    return json.loads(worker_user_data.render(make_worker(host, **own)).removeprefix("#cloud-config\n"))


def files(host: Host = CLOUD, **own: Any) -> dict[str, str]:
    """Return the files that the worker's program writes."""
    described = make_worker(host, **own)
    return {**worker.files(described), specification.JOIN: json.dumps(join_document.join(described))}


def described_by(user_data: str) -> specification.Worker:
    """Return the settings that a worker's program reads from its user data."""
    entries = yaml.safe_load(user_data)["write_files"]
    return specification.Worker.decode(next(e["content"] for e in entries if e["path"] == specification.WORKER_FILE))
