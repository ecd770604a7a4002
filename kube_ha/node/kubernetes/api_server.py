"""Readiness check of the local API server, using the same endpoint as a load balancer."""

import http.client
from functools import lru_cache
from pathlib import Path

from kube_ha.node.base import cluster_ca
from kube_ha.node.base.connections import Connections, file_version
from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.timeouts import API_PORT


def not_ready(address: str, authority: Path) -> str | None:
    """Return the reason why the API server is not ready, or None. `authority` is the Kubernetes CA certificate."""
    if (version := file_version(authority)) is None:
        return "this node does not have the Kubernetes CA certificate yet"
    try:
        status, body = _connections(address, API_PORT, authority, version).request("GET", "/readyz", {}, timeout=3)
    except (OSError, http.client.HTTPException) as error:
        return describe_error(error)
    return None if status == http.client.OK else describe_failed_checks(status, body.decode(errors="replace"))


def can_authorize(address: str, authority: Path) -> bool | None:
    """Return whether the API server has loaded the objects that its authorizers need, or None without a response."""
    connections = _connections(address, API_PORT, authority, file_version(authority))
    try:
        status, body = connections.request("GET", "/readyz?exclude=etcd&exclude=etcd-readiness", {}, timeout=3)
    except (OSError, http.client.HTTPException):
        return None
    return status != http.client.FORBIDDEN and b"[-]informer-sync" not in body


@lru_cache(maxsize=8)
def _connections(address: str, port: int, authority: Path, version: object) -> Connections:
    tls = cluster_ca.tls_context(authority)
    return Connections(lambda: http.client.HTTPSConnection(address, port, context=tls))


def describe_failed_checks(status: int, body: str) -> str:
    """Return a short message that names the failed checks in a Kubernetes component's health response."""
    failed = [line.split()[0].removeprefix("[-]") for line in body.splitlines() if line.startswith("[-]")]
    if status == http.client.FORBIDDEN:
        return "the health check was denied, because the default RBAC roles do not exist yet"
    return f"these health checks failed: {', '.join(failed)}" if failed else f"HTTP {status}"
