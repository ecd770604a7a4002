"""Settings that apply only to managed control planes."""

from typing import Literal, Self

from pydantic import Field, model_validator

from kube_ha.settings.group import Group


class NodeSettings(Group):
    """Machine type and number of the nodes in a managed cluster's default node pool."""

    type: str | None = Field(default=None, min_length=1)
    """Machine type. Default: depends on the scenario (docs/levers.md)."""
    per_zone: int = Field(default=1, ge=1, le=100)
    """Number of nodes in each zone, up to 100."""


class WatchedTargets(Group):
    """CloudWatch IDs of a private load balancer and its target group. Their health controls the DNS failover."""

    load_balancer: str = Field(pattern=r"^net/[\w-]+/[0-9a-f]{16}$")
    """ARN suffix of the load balancer, such as net/shop/0123456789abcdef."""
    target_group: str = Field(pattern=r"^targetgroup/[\w-]+/[0-9a-f]{16}$")
    """ARN suffix of the target group, such as targetgroup/shop/0123456789abcdef."""


class FailoverSettings(Group):
    """A DNS name that fails over to another cluster. Both clusters must set the same zone and name."""

    zone_id: str = Field(pattern=r"^[0-9A-Z]{1,32}$")
    """ID of the Route 53 hosted zone."""
    name: str = Field(pattern=r"^([a-z0-9-]+\.)+[a-z]{2,}$")
    """DNS name that fails over between the clusters."""
    role: Literal["primary", "secondary"]
    """Role of this cluster in the failover."""
    target: str = Field(pattern=r"^([a-z0-9-]+\.)+[a-z]{2,}$")
    """DNS name of the load balancer in front of this cluster's workloads."""
    health_path: str | None = Field(default=None, pattern=r"^/\S*$")
    """URL path of the Route 53 HTTPS health check, if `target` is a public load balancer. Set either this or `watched`.
    """
    watched: WatchedTargets | None = None
    """Load balancer and target group that a CloudWatch alarm monitors, if `target` is a private load balancer. Set
    either this or `healthPath`.
    """

    @model_validator(mode="after")
    def require_one_health_check(self) -> Self:
        """Require exactly one kind of health check, because a record without a health check never fails over."""
        if (self.health_path is None) is (self.watched is None):
            raise ValueError(
                "set exactly one health check. Set `healthPath` if `target` is a public load balancer. Set"
                " `watched` if `target` is a private load balancer"
            )
        return self


class DnsSettings(Group):
    """DNS records."""

    failover: FailoverSettings | None = None
    """A DNS name that fails over to another cluster when this cluster fails."""
