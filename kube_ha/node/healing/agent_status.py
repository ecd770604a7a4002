"""The status that an agent serves at `/status`, for other agents and for the workstation."""

import json
import urllib.request
from dataclasses import dataclass
from functools import cache
from http.client import HTTPException

from pydantic import TypeAdapter, ValidationError

from kube_ha.node.base.released_sentences import with_codes
from kube_ha.node.base.timeouts import AGENT_PORT


@dataclass(frozen=True)
class Status:
    machine: str
    ready: bool
    phase: str
    """Name of the agent step that is in progress or unhealthy, or `ready` if all steps are healthy."""
    message: str
    template: str
    incarnation: str
    fit: bool = True
    """Whether this machine passes the user's health check script, or True if there is no script.

    A rolling update continues only while this is true on the other machines.
    """
    lacks_memory: bool = False
    codes: tuple[str, ...] = ()
    """See `base/codes.py`."""


@cache
def _adapter() -> TypeAdapter[Status]:
    return TypeAdapter(Status)


@cache
def _direct_opener() -> urllib.request.OpenerDirector:
    return urllib.request.build_opener(urllib.request.ProxyHandler({}))


def parse_status(fields: object) -> Status:
    """Return the status in the JSON of any release's agent. Raise `ValueError` if it is not a status."""
    try:
        return _adapter().validate_python(with_codes(fields))
    except ValidationError:
        raise ValueError("the response is not the status of an agent") from None


def fetch_status(address: str, timeout: float = 2) -> Status | None:
    """Return the status of the agent at `address`, or None if it does not respond."""
    try:
        with _direct_opener().open(f"http://{address}:{AGENT_PORT}/status", timeout=timeout) as response:
            return parse_status(json.load(response))
    except (OSError, ValueError, HTTPException):
        return None
