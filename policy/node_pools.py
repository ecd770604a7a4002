"""Find the zones in which the nodes of a managed cluster can run."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final

from kube_ha.policy.clusters import AKS, AKS_POOL, EKS_POOL, GKE_POOL
from kube_ha.policy.properties import Properties
from kube_ha.policy.resources import Resource, Stack
from kube_ha.policy.scope import is_cluster_part

AWS_SUBNET: Final = "aws:ec2/subnet:Subnet"
AWS_GROUP: Final = "aws:autoscaling/group:Group"
FARGATE: Final = "aws:eks/fargateProfile:FargateProfile"


@dataclass(frozen=True)
class Placement:
    zones: frozenset[str] = frozenset()
    """Names of the zones. A subnet in an unknown zone counts as a zone of its own, so the number is an upper bound."""
    is_verified: bool = True
    is_anywhere: bool = False
    """Whether the cloud chooses the zones, or nothing is known about them."""
    nodes: float = math.inf
    """Largest number of nodes."""


def shortfall(pools: Sequence[Placement], needed: int) -> str:
    """Describe why the pools together do not span enough zones. Return an empty string if they may."""
    pools = [pool for pool in pools if pool.nodes]
    zones = {zone for pool in pools for zone in pool.zones}
    if pools and not any(pool.is_anywhere for pool in pools) and len(zones) < needed:
        return f"{len(zones)} zone(s) ({', '.join(sorted(zones)) or 'none'})"
    return "only one node" if needed > 1 and sum(pool.nodes for pool in pools) == 1 else ""


def subnets_of(resource: Resource, path: str, stack: Stack) -> list[Resource | str]:
    """Return the subnets in a property. A subnet from outside the program is a string."""
    listed, sources = resource.inputs.known(path), list(stack.sources(resource, path, AWS_SUBNET))
    if not isinstance(listed, list):
        return [*sources]
    by_id = {str(subnet.properties.known("id")): subnet for subnet in stack.of_type(AWS_SUBNET)}
    known = [by_id.get(item, item) for item in listed if isinstance(item, str)]
    new, missing = [source for source in sources if source not in known], len(listed) - len(known)
    # An item of another resource's list depends on all subnets in that list.
    return [*known, *(new if len(new) == missing else (f"subnet {n + 1} of {resource.name}" for n in range(missing)))]


def subnet_placement(resource: Resource, path: str, stack: Stack) -> Placement:
    subnets, zones, unplaced = subnets_of(resource, path, stack), set(), set()
    for subnet in subnets:
        if isinstance(subnet, str):
            unplaced.add(subnet)
        elif zone := subnet.properties.known("availabilityZone") or subnet.properties.known("availabilityZoneId"):
            zones.add(str(zone))
        else:
            unplaced.add(subnet.name)
    return Placement(frozenset(zones | unplaced), is_verified=bool(zones) and not unplaced, is_anywhere=not subnets)


def largest(pool: Properties, *paths: str) -> float:
    """Return the first of these node counts that is set. An unknown count has no limit."""
    count = next((pool.known(path) for path in paths if pool.has(path)), None)
    return count if isinstance(count, int | float) else math.inf


def eks_pools(cluster: Resource, stack: Stack) -> Iterator[Placement]:
    for group in stack.referring_to(cluster, "clusterName", EKS_POOL, FARGATE):
        yield replace(subnet_placement(group, "subnetIds", stack), nodes=largest(group.inputs, "scalingConfig.maxSize"))
    # Only a tag, which a preview may not know, ties self-managed nodes to their cluster.
    for group in stack.of_type(AWS_GROUP):
        if is_cluster_part(group) and not group.in_control_plane:
            yield replace(subnet_placement(group, "vpcZoneIdentifiers", stack), nodes=largest(group.inputs, "maxSize"))


def gke_pools(cluster: Resource, stack: Stack) -> Iterator[Placement]:
    inline = list(cluster.inputs.groups("nodePools"))
    if not inline and not cluster.inputs.flag("removeDefaultNodePool"):
        yield Placement(is_anywhere=True)
    for pool in (*inline, *(pool.inputs for pool in stack.referring_to(cluster, "cluster", GKE_POOL))):
        if pool.has("autoscaling") or largest(pool, "nodeCount"):
            zones = frozenset(pool.texts("nodeLocations"))
            yield Placement(zones, is_anywhere=not zones, nodes=largest(pool, "autoscaling.totalMaxNodeCount"))


def aks_pools(cluster: Resource, stack: Stack) -> Iterator[Properties]:
    yield from cluster.inputs.groups("agentPoolProfiles")
    yield from (pool.inputs for pool in stack.referring_to(cluster, "resourceName", AKS_POOL))
    # The provider does not return `resourceName`. A pool whose inputs are not known may belong to any cluster.
    for pool in stack.of_type(AKS_POOL):
        if not pool.inputs.has("resourceName") and not any(stack.sources(pool, "resourceName", AKS)):
            yield pool.inputs


def aks_placement(pool: Properties) -> Placement:
    return Placement(frozenset(pool.texts("availabilityZones")), nodes=largest(pool, "maxCount", "count"))
