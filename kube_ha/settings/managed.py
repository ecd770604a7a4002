"""Settings that apply only to managed control planes."""

from collections.abc import Mapping
from typing import Annotated, Any, Final, Literal, NamedTuple, Self

from pydantic import BeforeValidator, Field, field_validator, model_validator

from kube_ha.platforms.registry import Cloud
from kube_ha.settings.group import Group, require_unique
from kube_ha.settings.traits import (
    EKS,
    GKE,
    IN_PLACE,
    NEW_POOL,
    REFUSED,
    ROLL,
    change,
    not_on,
    only,
)


def lower_case(value: Any) -> Any:
    return value.lower() if isinstance(value, str) else value


Day = Annotated[
    Literal["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"], BeforeValidator(lower_case)
]
Channel = Annotated[Literal["patch", "rapid", "regular", "stable", "extended"], BeforeValidator(lower_case)]
Namespace = Annotated[str, Field(pattern=r"^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$")]


class Window(NamedTuple):
    days: tuple[str, ...]
    start_hour: int
    hours: int


DEFAULT_WINDOWS: Final = {
    Cloud.AZURE: Window(("tuesday", "wednesday"), start_hour=2, hours=4),
    Cloud.GCP: Window(("saturday", "sunday"), start_hour=0, hours=6),
}


class NodeSettings(Group):
    """Machine type and number of the nodes in a managed cluster's default node pool."""

    type: Annotated[
        str | None,
        change(
            NEW_POOL,
            "On AKS it is refused in the development scenario. AKS's system pool keeps its machines.",
            AKS=NEW_POOL + REFUSED,
            GKE=ROLL,
        ),
    ] = Field(default=None, min_length=1)
    """Machine type. Default: depends on the scenario (docs/levers.md)."""
    per_zone: Annotated[int, change(IN_PLACE)] = Field(default=1, ge=1, le=100)
    """Number of nodes in each zone, up to 100."""
    disk_gb: Annotated[
        int | None, change(ROLL, "On AKS it is refused in the development scenario.", AKS=NEW_POOL + REFUSED)
    ] = Field(default=None, ge=30, le=2048)
    """Size of each node's disk in GiB. Default: 50, or on AKS a size that depends on the machine type."""


class AccessGrant(Group):
    """Access to a managed cluster with fewer rights than an administrator."""

    principal: str
    """User, group or role, in the same format as in `administrators`."""
    role: Literal["view", "edit"]
    """`view` reads most objects, but not Secrets. `edit` also reads Secrets and changes applications."""
    namespaces: Annotated[tuple[Namespace, ...], not_on(GKE, has_own_error=True)] = ()
    """Namespaces that the role applies to. Default: the whole cluster. On GKE, every cluster in the project."""

    @field_validator("namespaces")
    @classmethod
    def reject_duplicates(cls, names: tuple[str, ...]) -> tuple[str, ...]:
        require_unique(names)
        return names


class CloudAddOn(Group):
    """An add-on that EKS, AKS or GKE installs and maintains."""

    # With `\w`, which includes all of Unicode, this pattern would take 60 ms to compile at every start.
    name: Annotated[str, change(REFUSED, "On AKS and GKE, turn an add-on off before you remove it.", EKS=IN_PLACE)] = (
        Field(pattern=r"^[A-Za-z][A-Za-z0-9_-]{0,99}$")
    )
    """The cloud's name for the add-on, such as vpc-cni, azureKeyvaultSecretsProvider or gcsFuseCsiDriver."""
    enabled: Annotated[bool, change(IN_PLACE)] = True
    """Install the add-on. Set this to false to remove it."""
    version: Annotated[str | None, only(EKS, has_own_error=True), change(IN_PLACE)] = Field(
        default=None, pattern=r"^v\d\S*$"
    )
    """Version of the add-on, such as v1.20.4-eksbuild.1. Default: EKS's default for the Kubernetes version."""
    configuration: Annotated[Mapping[str, Any], not_on(GKE, has_own_error=True), change(IN_PLACE)] = Field(
        default_factory=dict
    )
    """The add-on's own configuration. It is merged over kube-ha's values, and is not stored as a secret."""


class MaintenanceSettings(Group):
    """Times and pace of the automatic upgrades of AKS and GKE."""

    days: tuple[Day, ...] = Field(default=(), min_length=1)
    """Days of the weekly window. AKS upgrades Kubernetes on the first day, and node images on the last. Default:
    Tuesday and Wednesday on AKS, Saturday and Sunday on GKE.
    """
    start_hour: int | None = Field(default=None, ge=0, le=23)
    """Hour at which the window starts, in UTC. Default: 2 on AKS, 0 on GKE."""
    hours: int | None = Field(default=None, ge=4, le=24)
    """Length of the window. GKE requires 12 hours a week in total. Default: 4 on AKS, 6 on GKE."""
    channel: Channel | None = None
    """Release channel. Default: on AKS `stable`, or `patch` if `kubernetesVersion` is set. On GKE `regular`, or
    `stable` in the critical scenario.
    """

    @field_validator("days")
    @classmethod
    def reject_duplicates(cls, days: tuple[str, ...]) -> tuple[str, ...]:
        require_unique(days)
        return days

    def window(self, cloud: Cloud) -> Window:
        default = DEFAULT_WINDOWS[cloud]
        start_hour = default.start_hour if self.start_hour is None else self.start_hour
        return Window(self.days or default.days, start_hour, self.hours or default.hours)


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
