"""Settings for an existing network: the same words on each cloud, with the cloud's own names. Pure.

On AWS a subnet is in one zone. Subnets of Azure and Google Cloud span zones: there one is for nodes, one for the API.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from pydantic.alias_generators import to_camel

from kube_ha.components.registry import CLOUDS, Cloud, Management
from kube_ha.settings.network import ExistingNetworkSettings, NetworkSettings

NODES: Final = "nodes"
CONTROL_PLANE: Final = "controlPlane"

VPC: Final[Mapping[Cloud, tuple[re.Pattern[str], str]]] = {
    cloud: spec.network_id for cloud, spec in CLOUDS.items() if spec.network_id
}
"""How each cloud writes the ID of a network, and an example."""

SUBNET: Final = re.compile(r"[\w.-]+")
"""A name or an ID: never a path of its own."""

FOREIGN: Final[Mapping[Cloud, tuple[str, ...]]] = {
    Cloud.AWS: ("pod_range", "service_range"),
    Cloud.AZURE: ("public_subnets", "pod_range", "service_range"),
    Cloud.GCP: ("public_subnets",),
}
"""The keys that mean nothing there."""


def refusals(
    network: NetworkSettings, cloud: Cloud, management: Management, zones: Sequence[str], *, public: bool
) -> Iterator[str]:
    """Why a stack cannot be in such a network: each the rest of a key, and what is wrong.

    Args:
        zones: of the stack.
        public: whether it has a public load balancer.
    """
    given = network.existing
    if given is None:
        return
    if cloud not in VPC:
        *others, last = VPC
        yield f"existing: only for {', '.join(others)} and {last}; remove it"
        return
    on_eks = (cloud, management) == (Cloud.AWS, Management.MANAGED)
    pattern, such_as = VPC[cloud]
    if not pattern.fullmatch(given.vpc):
        yield f"existing.vpc: got {given.vpc!r}; expected the ID of a network on {cloud}, such as {such_as}"
    for name in ("public_subnets", *FOREIGN[cloud]) if on_eks else FOREIGN.get(cloud, ()):
        if name in given.model_fields_set:
            yield f"existing.{to_camel(name)}: does not apply to {'EKS' if on_eks else f'cloud {cloud}'}; remove it"
    taken = ("cidr", "pod_cidr", "service_cidr") if cloud is Cloud.GCP else ("cidr",)
    for name in taken:
        if name in network.model_fields_set:
            yield f"{to_camel(name)}: network.existing has a range already; remove it"
    if cloud is Cloud.AWS:
        yield from by_zone(given, zones, public=public and not on_eks)
    else:
        yield from by_use(given.private_subnets, cloud)


def by_zone(given: ExistingNetworkSettings, zones: Sequence[str], *, public: bool) -> Iterator[str]:
    """Whether each zone has its subnet."""
    needed = {"privateSubnets": given.private_subnets, **({"publicSubnets": given.public_subnets} if public else {})}
    for name, subnets in needed.items():
        if missing := [zone for zone in zones if zone not in subnets]:
            yield f"existing.{name}: no subnet for {', '.join(missing)}; or name other zones"


def by_use(subnets: Mapping[str, str], cloud: Cloud) -> Iterator[str]:
    """Whether nodes and the API have theirs. GKE puts its endpoint among the nodes where it has no other place."""
    key = "existing.privateSubnets"
    needed = (NODES, CONTROL_PLANE) if cloud is Cloud.AZURE else (NODES,)
    if missing := [use for use in needed if use not in subnets]:
        yield f"{key}: no subnet for {', '.join(missing)}"
    if strange := [use for use in subnets if use not in (NODES, CONTROL_PLANE)]:
        yield f"{key}: got {', '.join(strange)}; accepted on {cloud}: {NODES}, {CONTROL_PLANE}"
    for use, name in subnets.items():
        if not SUBNET.fullmatch(name):
            yield f"{key}.{use}: got {name!r}; expected the name of a subnet of existing.vpc"
    if cloud is Cloud.AZURE and subnets.get(NODES) == subnets.get(CONTROL_PLANE) is not None:
        yield f"{key}: {NODES} and {CONTROL_PLANE} are both {subnets[NODES]}; AKS takes a subnet for each"
