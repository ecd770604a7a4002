"""Another machine's status, from its agent: a few kilobytes, where etcd's metrics are 200."""

import urllib.request
from http.client import HTTPException
from typing import Final

from kube_ha.node.health import AGENT_PORT

ANSWER_SECONDS: Final = 1.0


def gauge(address: str, name: str, seconds: float = ANSWER_SECONDS) -> float | None:
    """The value of a gauge, whose `name` is without the prefix `kube_ha_`; None where nobody says it."""
    try:
        with urllib.request.urlopen(f"http://{address}:{AGENT_PORT}/metrics", timeout=seconds) as answer:
            lines = answer.read().decode().splitlines()
    except (OSError, HTTPException):
        return None
    start = f"kube_ha_{name} "
    return next((float(line.removeprefix(start)) for line in lines if line.startswith(start)), None)
