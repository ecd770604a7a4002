"""Settings of the API load balancer: the clients that may connect, or the user's own load balancer."""

import re
from collections import Counter
from ipaddress import AddressValueError, IPv4Address, IPv4Network
from typing import Annotated, Any, Final, Self

from pydantic import AfterValidator, field_validator, model_validator

from kube_ha.node.base.machine import Proxy
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.platforms.registry import Cloud, Management
from kube_ha.settings.group import Group
from kube_ha.settings.network import NetworkSettings, validate_range
from kube_ha.settings.plans.scenarios import SHAPES, Scenario
from kube_ha.settings.traits import (
    AKS,
    AWS,
    EKS,
    GKE,
    HOSTS,
    IN_PLACE,
    LOCAL,
    REFUSED,
    ROLL,
    SELF_MANAGED,
    change,
    not_on,
    only,
)

HOST_ON_LOCAL: Final = 255 * 256 + 2
"""Offset of the workstation's IP address within a local stack's /16 network. The address is x.x.255.2.

See `kube_ha/local/cloud/addresses.py`.
"""

EXTERNAL_KINDS: Final = ("f5", "citrix")
"""Load balancers that kube-ha can generate a configuration for but does not run (`kube-ha balancer`)."""

LABEL: Final = r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"
NAME: Final = re.compile(rf"(?=.{{1,253}}$)({LABEL}\.)*{LABEL}")
"""Pattern of a host name that Kubernetes accepts (RFC 1123)."""

ACM: Final = re.compile(r"arn:aws[a-z-]*:acm:(?P<region>[a-z0-9-]+):[0-9]{12}:certificate/[0-9a-f-]+")
UNLOCK_FIRST: Final = "On self-managed AWS, remove it with `kube-ha up`, which lifts the load balancer's protection."


def is_ip_address(host: str) -> bool:
    try:
        IPv4Address(host)
    except AddressValueError:
        return False
    return True


def host_and_port(value: str) -> str:
    """Validate an endpoint and return it as host:port. The port defaults to the API server's port."""
    host, colon, port = value.partition(":")
    number = int(port) if re.fullmatch(r"[0-9]{1,5}", port) else 0
    if colon and not 0 < number < 2**16:
        raise ValueError("expected an IPv4 address or a DNS name with a valid port, such as api.example.com:443")
    if is_ip_address(host):
        validate_range(IPv4Network(host))
    elif not NAME.fullmatch(host) or re.fullmatch(r"[0-9.]+", host):
        raise ValueError("expected an IPv4 address, or a DNS name in lower case, such as api.example.com")
    return f"{host}:{number or API_PORT}"


def validate_acm_arn(value: str) -> str:
    if not ACM.fullmatch(value):
        raise ValueError(
            "expected the ARN of a certificate in ACM: arn:aws:acm:eu-west-1:123456789012:certificate/0123abcd-…"
        )
    return value


class LoadBalancerSettings(Group):
    """Access to the Kubernetes API."""

    endpoint: Annotated[
        Annotated[str, AfterValidator(host_and_port)] | None, not_on(EKS, AKS, GKE, has_own_error=True), change(REFUSED)
    ] = None
    """IPv4 address or DNS name of a load balancer that you run yourself, with an optional port
    (docs/load-balancers.md). Not allowed in the critical scenario on AWS. Default: kube-ha creates a load balancer,
    except in the development scenario.
    """
    address: Annotated[IPv4Address | None, not_on(EKS, AKS, GKE, has_own_error=True), change(IN_PLACE)] = None
    """IPv4 address of your own load balancer, if `endpoint` is a DNS name. Needed to generate F5 and NetScaler
    configurations.
    """
    virtual_address: Annotated[IPv4Address | None, only(HOSTS), change(REFUSED)] = None
    """On your own hosts: a free address in the subnet of the control plane hosts. One healthy host holds it, and serves
    the API on port 7443. It cannot change later.
    """
    kind: Annotated[Proxy, not_on(HOSTS), only(LOCAL, has_own_error=True)] = Proxy.HAPROXY
    """Local clusters only: the proxy software that runs on the load balancer machines."""
    certificate: Annotated[
        Annotated[str, AfterValidator(validate_acm_arn)] | None, only(AWS), change(IN_PLACE, UNLOCK_FIRST)
    ] = None
    """Self-managed AWS only: ARN of an ACM certificate. Setting it adds an Application Load Balancer for clients that
    authenticate with tokens.
    """
    probe: Annotated[str | None, SELF_MANAGED, change(ROLL)] = None
    """Path of a script that must succeed before a control plane node receives traffic."""
    public: Annotated[bool, not_on(LOCAL, HOSTS), change(IN_PLACE, UNLOCK_FIRST, aws=ROLL)] = False
    """Make the API reachable from the internet, but only from the ranges in `cidrs`. On self-managed AWS this adds a
    second, public load balancer, and is not allowed in the development scenario.
    """
    cidrs: Annotated[tuple[IPv4Network, ...], not_on(LOCAL, HOSTS), change(IN_PLACE)] = ()
    """Address ranges that may reach the API, in addition to the cluster's own network. If `public` is false, list
    private networks that are connected to the cluster's network. AKS supports this setting only if `public` is true.
    The limit is 200 ranges on AKS, 99 on GKE, 40 on a public EKS endpoint, and otherwise 50 on AWS.
    """

    @field_validator("kind", mode="before")
    @classmethod
    def validate_kind(cls, value: Any) -> Any:
        if value in tuple(Proxy):
            return value
        hint = (
            f"; to configure your own load balancer, run `kube-ha balancer --kind {value}`"
            if value in EXTERNAL_KINDS
            else ""
        )
        raise ValueError(f"accepted: {', '.join(Proxy)}{hint}")

    @model_validator(mode="after")
    def require_cidrs_if_public(self) -> Self:
        """Require `cidrs` for a public endpoint, so that an omitted setting never opens the API to everyone."""
        if self.public and not self.cidrs:
            raise ValueError(
                "`cidrs` is required when `public` is true. List the ranges that may reach the API, such as"
                " your own public address with /32"
            )
        return self

    @model_validator(mode="after")
    def validate_address(self) -> Self:
        if self.address and (self.endpoint is None or is_ip_address(self.endpoint.partition(":")[0])):
            raise ValueError(
                "`address` is allowed only when `endpoint` is a DNS name. Set `endpoint` to a DNS name, or"
                " remove `address`"
            )
        return self

    @property
    def external_address(self) -> str | None:
        """IP address of the user's own load balancer, if the settings contain it."""
        host = (self.endpoint or "").partition(":")[0]
        return str(self.address) if self.address else host if is_ip_address(host) else None

    @field_validator("cidrs")
    @classmethod
    def reject_duplicate_cidrs(cls, value: tuple[IPv4Network, ...]) -> tuple[IPv4Network, ...]:
        """Reject duplicate ranges, because AWS rejects duplicate security group rules."""
        if duplicates := [str(cidr) for cidr, times in Counter(value).items() if times > 1]:
            raise ValueError(f"{', '.join(duplicates)} is listed more than once; list each range once")
        return value


def endpoint_error(
    settings: LoadBalancerSettings, network: NetworkSettings, cloud: Cloud, management: Management, scenario: Scenario
) -> str | None:
    """Return an error if `endpoint` or another load balancer setting does not apply to this stack, or None.

    The error starts with the name of the setting, without the prefix `loadBalancer.`.
    """
    local = cloud is Cloud.LOCAL
    if settings.endpoint is None:
        return None
    if management is Management.MANAGED:
        return f"endpoint: {cloud} provides the endpoint of a managed control plane. Remove this setting"
    if settings.public:
        return "public: the stack creates no load balancer when `endpoint` is set. Remove `public` or `endpoint`"
    if scenario is Scenario.CRITICAL and cloud is Cloud.AWS:
        return (
            "endpoint: you cannot use your own load balancer in the critical scenario on aws, because the"
            " control plane nodes have no fixed addresses. Remove this setting"
        )
    return endpoint_address_error(settings.endpoint.partition(":")[0], network, local=local)


def options_error(
    settings: LoadBalancerSettings, cloud: Cloud, management: Management, scenario: Scenario, region: str
) -> str | None:
    """Return an error if `certificate`, `kind` or `probe` does not apply to the stack's load balancer, or None."""
    for name in sorted(settings.model_fields_set & {"certificate", "kind", "probe"}):
        if management is Management.MANAGED or (name == "kind" and cloud is not Cloud.LOCAL):
            return f"{name}: the load balancer that {cloud} provides does not support this setting. Remove it"
        if settings.endpoint is not None:
            return f"{name}: the stack creates no load balancer when `endpoint` is set. Remove `{name}` or `endpoint`"
        if not SHAPES[scenario].load_balancer:
            return (
                f"{name}: the {scenario} scenario has no load balancer. Set `scenario` to production, or remove"
                f" `{name}`"
            )
    arn = ACM.fullmatch(settings.certificate or "")
    if arn and arn["region"] != region:
        return f"certificate: the certificate is in {arn['region']}; use a certificate in the stack's region, {region}"
    return None


def endpoint_address_error(host: str, network: NetworkSettings, *, local: bool) -> str | None:
    """Return an error if the API endpoint's IP address conflicts with the stack's address ranges, or else None.

    An address in the pod or Service range always conflicts. In a local stack, the machines' range also conflicts,
    except for the workstation's own address.
    """
    workstation = network.cidr[HOST_ON_LOCAL]
    if not is_ip_address(host) or (local and host == str(workstation)):
        return None
    ranges = {key: block for key, block in network.ranges.items() if local or key != "cidr"}
    range_key = next((key for key, block in ranges.items() if IPv4Address(host) in block), None)
    if range_key is None:
        return None
    hint = f", or use the workstation's address {workstation}" if range_key == "cidr" else ""
    return (
        f"endpoint: got {host}, which is in the stack's own range `network.{range_key}`. Use an address"
        f" outside that range{hint}"
    )
