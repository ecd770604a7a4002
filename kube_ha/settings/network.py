"""Settings of a stack's network and of the API's clients."""

from collections.abc import Mapping
from ipaddress import IPv4Network
from itertools import combinations
from typing import Annotated, Final, Self

from pydantic import AfterValidator, Field, field_validator, model_validator

from kube_ha.settings.group import Group

UNUSABLE: Final = {
    "this host": IPv4Network("0.0.0.0/8"),
    "loopback": IPv4Network("127.0.0.0/8"),
    "link-local": IPv4Network("169.254.0.0/16"),
    "multicast and reserved": IPv4Network("224.0.0.0/3"),
}
"""Addresses that no machine, pod or service can have (RFC 6890); clouds' metadata services are link-local."""


def usable(value: IPv4Network) -> IPv4Network:
    """A range in which machines, pods and services can have addresses."""
    for name, block in UNUSABLE.items():
        if value.overlaps(block):
            raise ValueError(f"{block} is {name}: take a private range, such as 10.77.0.0/16")
    return value


Range = Annotated[IPv4Network, AfterValidator(usable)]


class ExistingNetworkSettings(Group):
    """A network of a cloud that is there already, to be used instead of one of the stack's own. Each cloud's keys
    are in `existing_network.py`.
    """

    vpc: str
    """ID of the network, as its cloud writes it."""
    private_subnets: Mapping[str, str] = Field(min_length=1)
    """On AWS zone → subnet for machines, with a way out and a route table of its own; elsewhere `nodes` and
    `controlPlane`.
    """
    public_subnets: Mapping[str, str] = Field(default_factory=dict)
    """Zone → subnet for a public load balancer."""
    pod_range: str = "pods"
    """Secondary range of the nodes' subnet, on Google Cloud."""
    service_range: str = "services"


class NetworkSettings(Group):
    """Address ranges. They must not overlap."""

    cidr: Range = IPv4Network("10.77.0.0/16")
    """Range of the machines, a /16. Not with an existing network."""
    existing: ExistingNetworkSettings | None = None
    """Default: the stack makes its own network."""
    pod_cidr: Range = IPv4Network("10.244.0.0/16")
    """Range of the pods, a /8 to a /20. Each node gets a /24. Not for EKS."""
    service_cidr: Range = IPv4Network("10.96.0.0/16")
    """Range of the Services, a /12 to a /24."""

    @field_validator("cidr")
    @classmethod
    def machines_have_a_sixteen(cls, value: IPv4Network) -> IPv4Network:
        """Each cloud cuts its subnets from it by numbers that count on its size (`addresses.py`)."""
        if value.prefixlen != 16:
            raise ValueError("a /16 is needed, such as 10.77.0.0/16: every subnet is a part of it")
        return value

    @field_validator("pod_cidr")
    @classmethod
    def every_node_has_pods(cls, value: IPv4Network) -> IPv4Network:
        """The controller manager gives each Node a /24 (its `--node-cidr-mask-size-ipv4`) and does not start where
        that leaves no room, or where more than 16 bits number the Nodes.
        """
        if not 8 <= value.prefixlen <= 20:
            raise ValueError("a /8 to a /20 is needed, such as 10.244.0.0/16: each node has a /24 of it")
        return value

    @field_validator("service_cidr")
    @classmethod
    def services_have_room(cls, value: IPv4Network) -> IPv4Network:
        """The sizes that EKS accepts ("between /24 and /12", `serviceIpv4Cidr`), and the others too."""
        if not 12 <= value.prefixlen <= 24:
            raise ValueError("a /12 to a /24 is needed, such as 10.96.0.0/16")
        return value

    @model_validator(mode="after")
    def ranges_are_apart(self) -> Self:
        """Overlapping ranges route to the wrong place without an error."""
        for (name, one), (other_name, other) in combinations(self.ranges.items(), 2):
            if one.overlaps(other):
                raise ValueError(f"{name} {one} overlaps {other_name} {other}; give each a range of its own")
        return self

    @property
    def ranges(self) -> Mapping[str, IPv4Network]:
        """All of them, by their name in a stack file. An existing network has its own instead of `cidr`."""
        own = {} if self.existing else {"cidr": self.cidr}
        return {**own, "podCidr": self.pod_cidr, "serviceCidr": self.service_cidr}
