"""The definition of an etcd member's health. Every decision about a member uses these levels."""

import urllib.request
from dataclasses import dataclass
from enum import StrEnum
from http.client import HTTPException
from typing import Final

from kube_ha.node.etcd.etcd import metrics_url

TIMEOUT_SECONDS: Final = 2.0


class Level(StrEnum):
    """A level of health, and the path that tests it. Each level includes the levels before it.

    An alarm affects all members at once, so only `HEALTHY` must not be required for the repair of an alarm.
    """

    LIVE = "/livez"
    """The member has passed its corruption check and can read its data, with or without a quorum."""
    SERVING = "/health?exclude=NOSPACE&exclude=CORRUPT"
    """The member is part of a quorum."""
    INTACT = "/health?exclude=NOSPACE"
    """No member has corrupt data. The database may be full."""
    HEALTHY = "/health"
    """The cluster accepts writes."""


@dataclass(frozen=True)
class Health:
    is_serving: bool = False
    is_voter: bool = False
    """Whether the member serves and is not a learner."""
    is_full: bool = False
    """Whether the NOSPACE alarm is the member's only fault."""


def reaches(address: str, level: Level, timeout: float = TIMEOUT_SECONDS) -> bool:
    return responds_ok(metrics_url(address, level), timeout)


def is_voter(address: str, timeout: float = TIMEOUT_SECONDS) -> bool:
    """Return whether a member is not a learner. A learner can reach every level."""
    return responds_ok(metrics_url(address, "/readyz/non_learner"), timeout)


def is_healthy_voter(address: str) -> bool:
    return reaches(address, Level.HEALTHY) and is_voter(address)


def observe(address: str) -> Health:
    if not reaches(address, Level.SERVING):
        return Health()
    # Ask twice, because an election can also end between two requests.
    is_full = all(not reaches(address, Level.HEALTHY) and reaches(address, Level.INTACT) for _ in range(2))
    return Health(is_serving=True, is_voter=is_voter(address), is_full=is_full)


def responds_ok(url: str, timeout: float) -> bool:
    try:
        with urllib.request.urlopen(url, timeout=timeout) as response:  # noqa: S310 the URL is built from the document
            return bool(response.status == 200)
    except (OSError, HTTPException):
        return False
