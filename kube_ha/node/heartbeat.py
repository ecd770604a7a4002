"""The report that each agent keeps in the bucket, so that `kube-ha status` works while the API is down."""

from typing import Final

from kube_ha.node.etcd.record import Stored

REPEAT_SECONDS: Final = 60.0
"""Interval for rewriting an unchanged report. Each write is a billed request and a new object version."""
STALE_SECONDS: Final = 2.5 * REPEAT_SECONDS


class EtcdMember(Stored):
    version: str
    leader: bool
    learner: bool


class Heartbeat(Stored):
    time: float
    """Unix time on the machine's clock."""
    instance: str
    """The cloud's ID of the instance, which changes when the machine is replaced."""
    ready: bool
    phase: str
    message: str
    warnings: dict[str, str] = {}  # noqa: RUF012 - pydantic copies defaults
    """Messages by subject."""
    kubernetes_version: str = ""
    etcd: EtcdMember | None = None
    """None if the machine has no etcd member, or if the member does not respond."""
    certificate_expiry: float | None = None
    """Unix time at which the machine's first certificate expires."""


def key(uid: str, machine: str) -> str:
    return f"clusters/{uid}/status/{machine}.json"
