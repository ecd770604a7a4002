"""Convert each cloud's firewall ingress rules to a common form."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Network, ip_network
from typing import Final

from kube_ha.policy.properties import Properties
from kube_ha.policy.resources import Resource

SECURITY_GROUP: Final = "aws:ec2/securityGroup:SecurityGroup"
SECURITY_GROUP_RULE: Final = "aws:ec2/securityGroupRule:SecurityGroupRule"
INGRESS_RULE: Final = "aws:vpc/securityGroupIngressRule:SecurityGroupIngressRule"
NETWORK_SECURITY_GROUP: Final = "azure-native:network:NetworkSecurityGroup"
SECURITY_RULE: Final = "azure-native:network:SecurityRule"
GCP_FIREWALL: Final = "gcp:compute/firewall:Firewall"
FIREWALLS: Final = (
    SECURITY_GROUP,
    SECURITY_GROUP_RULE,
    INGRESS_RULE,
    NETWORK_SECURITY_GROUP,
    SECURITY_RULE,
    GCP_FIREWALL,
)

EVERY_PORT: Final = (0, 65535)
ANY_SOURCE: Final = ("*", "any", "internet")
SHORTEST_PREFIX: Final = {4: 8, 6: 16}
"""Maps each IP version to the shortest CIDR prefix that a firewall rule may allow.

A shorter prefix counts as open to the internet, because no single organization owns such a large network. Rejecting
only /0 would not be enough, because two /1 ranges also cover every address.
"""


@dataclass(frozen=True)
class Opening:
    """A firewall ingress rule: a port range and the source addresses that may connect.

    `sources` is a function, so the addresses are read only when needed. Reading an unknown address during a preview
    raises an error.
    """

    ports: tuple[int, int]
    sources: Callable[[], Sequence[str]]

    def includes_port(self, port: int) -> bool:
        return self.ports[0] <= port <= self.ports[1]

    def public_source(self) -> str:
        """Return the first allowed source range that counts as open to the internet, or an empty string if there is
        none.
        """
        return next((source for source in self.sources() if is_world(source)), "")


def is_world(source: str) -> bool:
    """Return whether a firewall source, such as `0.0.0.0/0` or `*`, counts as open to the internet."""
    if source.lower() in ANY_SOURCE:
        return True
    try:
        network = ip_network(source, strict=False)
    except ValueError:
        return False
    return network.prefixlen < SHORTEST_PREFIX[4 if isinstance(network, IPv4Network) else 6]


def openings(resource: Resource) -> Iterator[Opening]:
    """Yield the TCP ingress rules of a firewall resource."""
    properties = resource.properties
    if resource.is_a(SECURITY_GROUP):
        for rule in properties.groups("ingress"):
            yield from aws(rule, "protocol", ("cidrBlocks", "ipv6CidrBlocks"))
    elif resource.is_a(SECURITY_GROUP_RULE):
        if properties.text("type") == "ingress":
            yield from aws(properties, "protocol", ("cidrBlocks", "ipv6CidrBlocks"))
    elif resource.is_a(INGRESS_RULE):
        yield from aws(properties, "ipProtocol", ("cidrIpv4", "cidrIpv6"))
    elif resource.is_a(NETWORK_SECURITY_GROUP):
        for rule in properties.groups("securityRules"):
            yield from azure(rule)
    elif resource.is_a(SECURITY_RULE):
        yield from azure(properties)
    elif resource.is_a(GCP_FIREWALL):
        yield from gcp(properties)


def aws(rule: Properties, protocol: str, sources: Sequence[str]) -> Iterator[Opening]:
    protocol_name = rule.text(protocol).lower()
    first, last = rule.number("fromPort"), rule.number("toPort")
    if protocol_name in ("-1", "all") or rule.number(protocol) == -1:
        yield Opening(EVERY_PORT, lambda: rule.one_or_many(*sources))
    elif protocol_name in ("tcp", "6") and first is not None and last is not None:
        yield Opening((int(first), int(last)), lambda: rule.one_or_many(*sources))


def azure(rule: Properties) -> Iterator[Opening]:
    if rule.text("direction") != "Inbound" or rule.text("access") != "Allow":
        return
    if rule.text("protocol").lower() in ("tcp", "*"):
        for ports in rule.one_or_many("destinationPortRange", "destinationPortRanges"):
            yield Opening(port_range(ports), lambda: rule.one_or_many("sourceAddressPrefix", "sourceAddressPrefixes"))


def gcp(firewall: Properties) -> Iterator[Opening]:
    if firewall.text("direction").upper() == "EGRESS" or firewall.flag("disabled"):
        return
    for allowed in firewall.groups("allows"):
        if allowed.text("protocol").lower() in ("tcp", "all", "6"):
            for ports in allowed.texts("ports") or ["*"]:
                yield Opening(port_range(ports), lambda: firewall.one_or_many("sourceRanges"))


def port_range(text: str) -> tuple[int, int]:
    """Return the first and last port of a range such as `22`, `2379-2380` or `*`. Invalid text counts as all ports."""
    first, _, last = text.partition("-")
    return (int(first), int(last or first)) if first.isdigit() and (last or first).isdigit() else EVERY_PORT
