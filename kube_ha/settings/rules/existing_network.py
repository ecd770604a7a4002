"""Validate the settings for an existing network. The keys are the same on every cloud.

On AWS, each subnet is in one zone. On Azure and Google Cloud, subnets span zones: one subnet is for nodes and one is
for the API.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from pydantic.alias_generators import to_camel

from kube_ha.platforms.registry import CLOUDS, Cloud, Management
from kube_ha.settings.network import ExistingNetworkSettings, NetworkSettings

NODES: Final = "nodes"
CONTROL_PLANE: Final = "controlPlane"

VPC: Final[Mapping[Cloud, tuple[re.Pattern[str], str]]] = {
    cloud: spec.network_id for cloud, spec in CLOUDS.items() if spec.network_id
}
"""Maps each cloud to a regular expression for its network IDs and an example ID for error messages."""

SUBNET: Final = re.compile(r"[\w.-]+")
"""Pattern of a subnet's short name or ID. A full resource path with slashes does not match."""


def validation_errors(
    network: NetworkSettings, cloud: Cloud, management: Management, zones: Sequence[str], *, public: bool
) -> Iterator[str]:
    """Yield an error for each problem with the existing network.

    Each error starts with the name of the setting, without the prefix `network.`.

    Args:
        zones: The stack's zones.
        public: Whether the stack has a public load balancer.
    """
    existing = network.existing
    if existing is None:
        return
    if cloud not in VPC:
        *others, last = VPC
        yield f"existing: an existing network is supported only on {', '.join(others)} and {last}. Remove this setting"
        return
    on_eks = (cloud, management) == (Cloud.AWS, Management.MANAGED)
    pattern, example = VPC[cloud]
    if not pattern.fullmatch(existing.vpc):
        yield f"existing.vpc: got {existing.vpc!r}; expected the ID of a network on {cloud}, such as {example}"
    fixed_ranges = ("cidr", "pod_cidr", "service_cidr") if cloud is Cloud.GCP else ("cidr",)
    for name in fixed_ranges:
        if name in network.model_fields_set:
            yield (
                f"{to_camel(name)}: this range cannot be set, because it comes from the network in"
                " network.existing. Remove this setting"
            )
    if cloud is Cloud.AWS:
        yield from zone_subnet_errors(existing, zones, public=public and not on_eks)
    else:
        yield from purpose_subnet_errors(existing.private_subnets, cloud)


def zone_subnet_errors(existing: ExistingNetworkSettings, zones: Sequence[str], *, public: bool) -> Iterator[str]:
    needed = {
        "privateSubnets": existing.private_subnets,
        **({"publicSubnets": existing.public_subnets} if public else {}),
    }
    for name, subnets in needed.items():
        if missing := [zone for zone in zones if zone not in subnets]:
            yield (
                f"existing.{name}: no subnet is set for {', '.join(missing)}. Add a subnet for each zone, or"
                " change the `zones` setting"
            )


def purpose_subnet_errors(subnets: Mapping[str, str], cloud: Cloud) -> Iterator[str]:
    """Yield errors for the `nodes` and `controlPlane` subnets on Azure or Google Cloud.

    On GKE the `controlPlane` subnet is optional. Without it, GKE puts the API endpoint in the node subnet.
    """
    key = "existing.privateSubnets"
    needed = (NODES, CONTROL_PLANE) if cloud is Cloud.AZURE else (NODES,)
    if missing := [purpose for purpose in needed if purpose not in subnets]:
        yield f"{key}: a required subnet is missing. Add a subnet name under each of these keys: {', '.join(missing)}"
    if unknown := [purpose for purpose in subnets if purpose not in (NODES, CONTROL_PLANE)]:
        yield (
            f"{key}: the only valid keys on {cloud} are `{NODES}` and `{CONTROL_PLANE}`. Remove these keys:"
            f" {', '.join(unknown)}"
        )
    for purpose, name in subnets.items():
        if not SUBNET.fullmatch(name):
            yield (
                f"{key}.{purpose}: got {name!r}; expected the short name of a subnet, not its full path. The"
                " subnet must be in the network `network.existing.vpc`"
            )
    if cloud is Cloud.AZURE and subnets.get(NODES) == subnets.get(CONTROL_PLANE) is not None:
        yield (
            f"{key}: `{NODES}` and `{CONTROL_PLANE}` are both set to the subnet {subnets[NODES]}. AKS requires"
            " two different subnets"
        )
