"""Readiness check of the local API server, using the same endpoint as a load balancer."""

import http.client
import ssl
from pathlib import Path

from kube_ha.node.health import API_PORT
from kube_ha.node.messages import describe_error


def not_ready(address: str, authority: Path) -> str | None:
    """Return the reason why the API server is not ready, or None. `authority` is the Kubernetes CA certificate."""
    if not authority.is_file():
        return "this node does not have the Kubernetes CA certificate yet"
    connection = http.client.HTTPSConnection(
        address, API_PORT, timeout=3, context=ssl.create_default_context(cafile=str(authority))
    )
    try:
        connection.request("GET", "/readyz")
        response = connection.getresponse()
        body = response.read().decode(errors="replace")
    except (OSError, http.client.HTTPException) as error:
        return describe_error(error)
    finally:
        connection.close()
    if response.status == http.client.OK:
        return None
    return describe_failed_checks(response.status, body)


def describe_failed_checks(status: int, body: str) -> str:
    """Return a short message that names the failed checks in a Kubernetes component's health response."""
    failed = [line.split()[0].removeprefix("[-]") for line in body.splitlines() if line.startswith("[-]")]
    if status == http.client.FORBIDDEN:
        return "the health check was denied, because the default RBAC roles do not exist yet"
    return f"these health checks failed: {', '.join(failed)}" if failed else f"HTTP {status}"
