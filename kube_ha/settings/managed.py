"""Settings of managed control planes only."""

from typing import Literal, Self

from pydantic import Field, model_validator

from kube_ha.settings.group import Group


class NodeSettings(Group):
    """A managed cluster's default nodes."""

    type: str | None = Field(default=None, min_length=1)
    """Machine type. Default: the scenario's."""
    per_zone: int = Field(default=1, ge=1, le=100)
    """Number of nodes in each zone, up to 100."""


class WatchedTargets(Group):
    """The targets of a private load balancer, as CloudWatch dimensions."""

    load_balancer: str = Field(pattern=r"^net/[\w-]+/[0-9a-f]{16}$")
    """ARN suffix of the load balancer, such as net/shop/0123456789abcdef."""
    target_group: str = Field(pattern=r"^targetgroup/[\w-]+/[0-9a-f]{16}$")
    """ARN suffix of the target group, such as targetgroup/shop/0123456789abcdef."""


class FailoverSettings(Group):
    """A DNS name that moves to another cluster when this one fails. Both clusters set the same zone and name."""

    zone_id: str = Field(pattern=r"^[0-9A-Z]{1,32}$")
    """ID of the Route 53 hosted zone."""
    name: str = Field(pattern=r"^([a-z0-9-]+\.)+[a-z]{2,}$")
    """The DNS name that moves."""
    role: Literal["primary", "secondary"]
    """This cluster's role."""
    target: str = Field(pattern=r"^([a-z0-9-]+\.)+[a-z]{2,}$")
    """DNS name of the load balancer in front of this cluster's workloads."""
    health_path: str | None = Field(default=None, pattern=r"^/\S*$")
    """Path that Route 53 requests from a public target over HTTPS."""
    watched: WatchedTargets | None = None
    """The targets that an alarm watches instead, if the load balancer is private."""

    @model_validator(mode="after")
    def health_is_seen_in_one_way(self) -> Self:
        """A record without a health check never moves."""
        if (self.health_path is None) is (self.watched is None):
            raise ValueError("set healthPath for a public target or watched for a private one, and not both")
        return self


class DnsSettings(Group):
    """DNS records."""

    failover: FailoverSettings | None = None
    """A name that moves to another cluster when this one fails."""
