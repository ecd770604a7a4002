"""Reads another agent's metrics. The response is a few kB, compared with 200 kB for etcd's metrics."""

import urllib.request
from http.client import HTTPException
from typing import Final

from kube_ha.node.health import AGENT_PORT

TIMEOUT_SECONDS: Final = 1.0


def gauge(address: str, name: str, seconds: float = TIMEOUT_SECONDS) -> float | None:
    """Return a gauge's value, or None if it is unavailable. `name` excludes the `kube_ha_` prefix."""
    try:
        with urllib.request.urlopen(f"http://{address}:{AGENT_PORT}/metrics", timeout=seconds) as response:
            lines = response.read().decode().splitlines()
    except (OSError, HTTPException):
        return None
    prefix = f"kube_ha_{name} "
    return next((float(line.removeprefix(prefix)) for line in lines if line.startswith(prefix)), None)
