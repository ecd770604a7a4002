"""Settings of the load balancer in front of a stack's API: who reaches it, or that a team has one already."""

import re
from collections import Counter
from ipaddress import AddressValueError, IPv4Address, IPv4Network
from typing import Annotated, Any, Final, Self

from pydantic import AfterValidator, field_validator, model_validator

from kube_ha.components.registry import Cloud, Management
from kube_ha.control_plane.scenarios import SHAPES, Scenario
from kube_ha.node.boot.machine import Proxy
from kube_ha.node.health import API_PORT
from kube_ha.settings.group import Group
from kube_ha.settings.network import NetworkSettings, usable

HOST_ON_LOCAL: Final = 255 * 256 + 2
"""Which address of a local stack's network this machine has itself (`kube_ha/local/provider/addresses.py`)."""

OWN_KINDS: Final = ("f5", "citrix")
"""Of load balancers that only teams run themselves (`kube_ha/cli/balancer.py`)."""

LABEL: Final = r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"
NAME: Final = re.compile(rf"(?=.{{1,253}}$)({LABEL}\.)*{LABEL}")
"""A host name as Kubernetes accepts it (RFC 1123)."""

ACM: Final = re.compile(r"arn:aws[a-z-]*:acm:(?P<region>[a-z0-9-]+):[0-9]{12}:certificate/[0-9a-f-]+")


def numeric(host: str) -> bool:
    """Whether it is an address, and no name."""
    try:
        IPv4Address(host)
    except AddressValueError:
        return False
    return True


def host_and_port(value: str) -> str:
    """host:port of a load balancer; without a port that of the API."""
    host, colon, port = value.partition(":")
    number = int(port) if re.fullmatch(r"[0-9]{1,5}", port) else 0
    if colon and not 0 < number < 2**16:
        raise ValueError("expected an IPv4 address or a DNS name, and after a colon its port: api.example.com:443")
    if numeric(host):
        usable(IPv4Network(host))
    elif not NAME.fullmatch(host) or re.fullmatch(r"[0-9.]+", host):
        raise ValueError("expected an IPv4 address, or a DNS name in lower case, such as api.example.com")
    return f"{host}:{number or API_PORT}"


def of_acm(value: str) -> str:
    """ARN of one in AWS Certificate Manager."""
    if not ACM.fullmatch(value):
        raise ValueError(
            "expected the ARN of a certificate in ACM: arn:aws:acm:eu-west-1:123456789012:certificate/0123abcd-…"
        )
    return value


class LoadBalancerSettings(Group):
    """Access to the Kubernetes API."""

    endpoint: Annotated[str, AfterValidator(host_and_port)] | None = None
    """Host and port of a load balancer that you run yourself. Default: kube-ha creates one."""
    address: IPv4Address | None = None
    """IPv4 address of an `endpoint` that is a name, for an F5 or a NetScaler."""
    kind: Proxy = Proxy.HAPROXY
    """Local clusters only: the proxy on the load balancer machines."""
    certificate: Annotated[str, AfterValidator(of_acm)] | None = None
    """Self-managed AWS only: ARN of an ACM certificate. Adds an Application Load Balancer for clients with tokens."""
    probe: str | None = None
    """Path of a script that must pass before a control plane node gets traffic."""
    public: bool = False
    """Make the API reachable from the internet, for `cidrs` only."""
    cidrs: tuple[IPv4Network, ...] = ()
    """Address ranges that may reach the API, beside the cluster's own network."""

    @field_validator("kind", mode="before")
    @classmethod
    def others_are_a_teams_own(cls, value: Any) -> Any:
        """`make balancer` writes configurations for more than the stack runs itself."""
        if value in tuple(Proxy):
            return value
        hint = f"; `make balancer KIND={value}` configures one of your own" if value in OWN_KINDS else ""
        raise ValueError(f"accepted: {', '.join(Proxy)}{hint}")

    @model_validator(mode="after")
    def public_names_its_clients(self) -> Self:
        """An endpoint for the whole internet is never what somebody meant to ask for by leaving a line out."""
        if self.public and not self.cidrs:
            raise ValueError(
                "public without cidrs; list the ranges that may reach the API, such as your own public address with /32"
            )
        return self

    @model_validator(mode="after")
    def an_address_belongs_to_a_name(self) -> Self:
        """It does not move the stack's own load balancer."""
        if self.address and (self.endpoint is None or numeric(self.endpoint.partition(":")[0])):
            raise ValueError("address: it is for an endpoint that is a name; set such an endpoint, or remove it")
        return self

    @property
    def own_address(self) -> str | None:
        """Of a team's own load balancer, where the stack's file has it."""
        host = (self.endpoint or "").partition(":")[0]
        return str(self.address) if self.address else host if numeric(host) else None

    @field_validator("cidrs")
    @classmethod
    def every_range_is_there_once(cls, value: tuple[IPv4Network, ...]) -> tuple[IPv4Network, ...]:
        """AWS refuses a second rule that says the same."""
        if twice := [str(cidr) for cidr, times in Counter(value).items() if times > 1]:
            raise ValueError(f"{', '.join(twice)} is there more than once; name each range once")
        return value


def refusal(
    given: LoadBalancerSettings, network: NetworkSettings, cloud: Cloud, management: Management, scenario: Scenario
) -> str | None:
    """Why a stack cannot have such a load balancer: the rest of a key, and what is wrong; None where it can."""
    local = cloud is Cloud.LOCAL
    if local and (foreign := given.model_fields_set - {"endpoint", "address", "kind", "probe"}):
        return f"{min(foreign)}: does not apply to cloud local; remove it"
    if given.endpoint is None:
        return None
    if management is Management.MANAGED:
        return f"endpoint: {cloud} makes a managed control plane's own; remove it"
    if given.public:
        return "public: with an endpoint of your own the stack makes no load balancer; remove one of the two"
    if scenario is Scenario.CRITICAL and not local:
        return "endpoint: control plane nodes of the critical scenario have no fixed addresses on aws; remove it"
    return misplaced(given.endpoint.partition(":")[0], network, local=local)


def refusal_of_own(
    given: LoadBalancerSettings, cloud: Cloud, management: Management, scenario: Scenario, region: str
) -> str | None:
    """The same of how the stack's own load balancer works, where there is none, or none that could."""
    for name in sorted(given.model_fields_set & {"certificate", "kind", "probe"}):
        if management is Management.MANAGED or (name == "kind" and cloud is not Cloud.LOCAL):
            return f"{name}: {cloud} has load balancers of its own; remove it"
        if given.endpoint is not None:
            return f"{name}: with an endpoint of your own the stack makes no load balancer; remove one of the two"
        if not SHAPES[scenario].load_balancer:
            return f"{name}: the {scenario} scenario has no load balancer; set scenario to production, or remove it"
    of = ACM.fullmatch(given.certificate or "")
    if of and of["region"] != region:
        return f"certificate: got one in {of['region']}; the stack's load balancer takes one in {region}"
    return None


def misplaced(host: str, network: NetworkSettings, *, local: bool) -> str | None:
    """The same of where it is: in a cloud it may be in the stack's network."""
    here = network.cidr[HOST_ON_LOCAL]
    if not numeric(host) or (local and host == str(here)):
        return None
    ranges = {key: block for key, block in network.ranges.items() if local or key != "cidr"}
    inside = next((key for key, block in ranges.items() if IPv4Address(host) in block), None)
    if inside is None:
        return None
    instead = f"; this machine is {here} there" if inside == "cidr" else ""
    return f"endpoint: got {host}, which is in network.{inside}, where only the stack has addresses{instead}"
