"""Whether this master's own API server is ready, asked as a load balancer asks."""

import http.client
import ssl
from pathlib import Path

from kube_ha.node.health import API_PORT


def not_ready(address: str, authority: Path) -> str | None:
    """Why it is not ready, in words; None when it is. `authority`: certificate of the Kubernetes CA."""
    if not authority.is_file():
        return "no certificate authority yet"
    connection = http.client.HTTPSConnection(
        address, API_PORT, timeout=3, context=ssl.create_default_context(cafile=str(authority))
    )
    try:
        connection.request("GET", "/readyz")
        response = connection.getresponse()
        body = response.read().decode(errors="replace")
    except (OSError, http.client.HTTPException) as error:
        return f"{type(error).__name__}: {error}"
    finally:
        connection.close()
    if response.status == http.client.OK:
        return None
    return unmet(response.status, body)


def unmet(status: int, body: str) -> str:
    """The failed checks in a health answer: a component lists every check that it has, the good ones too."""
    failed = [line.split()[0].removeprefix("[-]") for line in body.splitlines() if line.startswith("[-]")]
    if status == http.client.FORBIDDEN:
        return "its own roles are not there yet"
    return f"not well by its own checks: {', '.join(failed)}" if failed else f"HTTP {status}"
