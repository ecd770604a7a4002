"""Settings of self-managed control planes only."""

from enum import StrEnum
from typing import Any, Self

from pydantic import Field, field_validator, model_validator

from kube_ha.releases import ETCD, NEWEST_ETCD
from kube_ha.settings.group import Group


class EtcdSettings(Group):
    """etcd's version, size and timing."""

    version: str = NEWEST_ETCD
    """A minor one."""
    members: int | None = None
    """Default: the scenario's."""
    heartbeat_ms: int = Field(default=40, ge=10, le=1000)
    election_ms: int = Field(default=400, ge=100, le=50_000)
    """40/400 more than halves the outage of a leader's loss where zones are under 2 ms apart (docs/timeouts.md);
    etcd's own default is 100/1000."""
    changes: bool = True
    """Whether every write is kept in the bucket within seconds, and not only snapshots."""

    @field_validator("version", mode="before")
    @classmethod
    def version_is_in_the_table(cls, value: Any) -> str:
        """YAML reads a number where it has no quotes."""
        if str(value) not in ETCD:
            raise ValueError(f"accepted: {', '.join(ETCD)}")
        return str(value)

    @model_validator(mode="after")
    def election_outlasts_heartbeats(self) -> Self:
        """etcd refuses an election timeout of less than five heartbeats; ten is its advice."""
        if self.election_ms < 5 * self.heartbeat_ms:
            raise ValueError(
                f"electionMs {self.election_ms} is under five heartbeats of {self.heartbeat_ms} ms; "
                f"set electionMs to {10 * self.heartbeat_ms}"
            )
        return self


class MachineSettings(Group):
    """The machines of a cloud that has kinds of them."""

    master_type: str | None = Field(default=None, min_length=1)
    member_type: str | None = Field(default=None, min_length=1)
    """Default: the smallest that the role runs well on."""
    image: str | None = Field(default=None, min_length=1)
    """Default: the cloud's newest Debian when a machine's template is first made; then it stays until named here."""


class AddOnSettings(Group):
    """The optional add-ons that the stack installs in the cluster."""

    metrics_server: bool = True
    """For `kubectl top` and the autoscaling of pods."""
    storage: bool = True
    """A default StorageClass, and what makes its volumes."""
    pod_identity: bool = False
    """Roles of AWS for service accounts. Off, as it takes a bucket that everybody may read."""
    load_balancers: bool = False
    """AWS's for Services. Off, as control plane nodes may do more with it."""
    autoscaler: bool = False
    """For groups of workers with limits. Off, as whoever has them may have installed one."""


class OidcSettings(Group):
    """The identity provider of the cluster's users."""

    issuer_url: str = Field(pattern=r"^https://\S+$")
    client_id: str
    username_claim: str = "sub"
    groups_claim: str | None = None


class AuthenticationSettings(Group):
    """How users prove who they are, beside the stack's own kubeconfig."""

    oidc: OidcSettings | None = None


class NetworkPlugin(StrEnum):
    """The plugin that makes the pod network of a self-managed cluster."""

    REFERENCE = "reference"
    """The agents: the reference plugins, and routes that the cloud's network keeps."""
    NONE = "none"
    """The user installs a plugin; Nodes get their parts of `network.podCidr` all the same."""
