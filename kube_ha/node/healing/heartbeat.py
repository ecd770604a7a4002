"""The report that each agent keeps in the bucket, so that `kube-ha status` works while the API is down."""

from typing import Final

from pydantic import model_validator

from kube_ha.node.base.released_sentences import with_codes
from kube_ha.node.etcd.record import Stored

REPEAT_SECONDS: Final = 60.0
"""Interval at which an agent rewrites its status report in the bucket even if nothing changed.

Each write is a billed request and creates a new object version.
"""
STALE_SECONDS: Final = 2.5 * REPEAT_SECONDS


class EtcdMember(Stored):
    version: str
    leader: bool
    learner: bool


class Report(Stored):
    """The fields that all reports about a machine share."""

    ready: bool
    phase: str
    message: str = ""
    codes: tuple[str, ...] = ()
    """See `base/codes.py`."""

    @model_validator(mode="before")
    @classmethod
    def _add_codes(cls, fields: object) -> object:
        return with_codes(fields)


class Heartbeat(Report):
    time: float
    """Unix time of this status report, on the machine's clock."""
    instance: str
    """The cloud's ID of the instance, which changes when the machine is replaced."""
    template: str = ""
    """The boot configuration that the instance started with. Empty for agents of kube-ha 0.4.0 and earlier."""
    warnings: dict[str, str] = {}  # noqa: RUF012 - pydantic copies defaults
    """The agent's current warnings. Maps the subject of each warning to its message."""
    culprits: dict[str, tuple[str, str]] = {}  # noqa: RUF012 - as above
    """Maps the subject of a warning about overload to the user and the resource behind it."""
    kubernetes_version: str = ""
    etcd: EtcdMember | None = None
    """Version and role of the machine's etcd member. None if the machine has no member, or if it does not respond."""
    certificate_expiry: float | None = None
    """Unix time of the earliest expiry among the machine's certificates."""
