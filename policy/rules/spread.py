"""Rules for spreading machines across zones, so that a cluster survives a zone failure."""

import re
from collections.abc import Iterator
from typing import Final

from kube_ha.policy import clusters, declared, node_pools
from kube_ha.policy.clusters import AKS, EKS, MANAGED, is_automatic
from kube_ha.policy.node_pools import AWS_GROUP, AWS_SUBNET, Placement, shortfall
from kube_ha.policy.properties import UNKNOWN, UndecidedError, UnverifiableError
from kube_ha.policy.resources import CONTROL_PLANE, Resource, Stack
from kube_ha.policy.rule import Config, Severity, resource_rule, stack_rule

AKS_POOL: Final = clusters.AKS_POOL
LOCAL_GROUP: Final = "local:index:MachineGroup"

GKE_DEFAULT_ZONES: Final = 3
"""Number of zones that GKE chooses for a regional cluster without `nodeLocations`."""
GCP_ZONE: Final = re.compile(r"-[a-z]$")
"""Pattern that matches the end of a GCP zone name, as in europe-west1-b. Region names do not match."""

ZONES_SCHEMA: Final = {
    "zones": {
        "type": "integer",
        "minimum": 1,
        "default": 3,
        "description": "Number of zones that a managed cluster must span.",
    }
}


@resource_rule(
    types=(CONTROL_PLANE,),
    severity=Severity.CRITICAL,
    satisfy="List three or more zones in kube-ha:zones, or omit the setting to use the default zones.",
)
def masters_span_zones(control_plane: Resource, config: Config) -> Iterator[str]:
    """Spread control plane nodes over as many zones as the stack's scenario requires. The API then survives a zone
    failure.
    """
    needed = declared.shape(control_plane).min_zones
    zones = {master.zone for master in declared.masters(control_plane)}
    if declared.self_managed(control_plane) and len(zones) < needed:
        names = ", ".join(sorted(zones)) or "none"
        yield (
            f"control plane nodes are in {len(zones)} zone(s) ({names}), but the stack's scenario needs {needed}"
            " zones. Spread the nodes over more zones."
        )


@resource_rule(
    types=(CONTROL_PLANE,),
    severity=Severity.HIGH,
    satisfy="Set kube-ha:masters to at least the number of zones.",
)
def every_member_zone_has_a_master(control_plane: Resource, config: Config) -> Iterator[str]:
    """Each zone with an etcd member needs a control plane node, because an API server prefers the member in its own
    zone.
    """
    node_zones = {master.zone for master in declared.masters(control_plane)}
    uncovered = sorted({member.zone for member in declared.members(control_plane)} - node_zones)
    if len(node_zones) < declared.shape(control_plane).min_zones:
        return  # masters_span_zones reports this case.
    if declared.self_managed(control_plane) and uncovered:
        yield (
            f"these zones have an etcd member but no control plane node: {', '.join(uncovered)}. Add a control"
            " plane node to each of them."
        )


@stack_rule(
    types=(CONTROL_PLANE,),
    severity=Severity.CRITICAL,
    satisfy="Let kube-ha place the machines. Do not change the subnet or zone of a machine group by hand.",
)
def machines_stand_where_declared(control_plane: Resource, stack: Stack, config: Config) -> Iterator[str]:
    """A control plane's machines must run in exactly the zones that its `zones` input lists.

    Otherwise the listed zones give no protection against a zone failure.
    """
    expected = set(control_plane.properties.texts("zones"))
    actual = {zone for zones in machine_zones(control_plane, stack) for zone in zones}
    if not actual:
        return
    if missing := sorted(expected - actual):
        yield (
            f"the control plane's `zones` input lists {', '.join(missing)}, but its machines run only in"
            f" {', '.join(sorted(actual))}. Place machines in every listed zone."
        )
    if unexpected := sorted(actual - expected):
        yield (
            f"machines run in {', '.join(unexpected)}, which the control plane's `zones` input does not list."
            " Move the machines to the listed zones."
        )


def machine_zones(control_plane: Resource, stack: Stack) -> Iterator[set[str]]:
    for group in stack.inside(control_plane, LOCAL_GROUP):
        if group.properties.text("role") != "balancer":
            yield {slot.text("zone") for slot in group.properties.groups("slots")} - {""}
    for group in stack.inside(control_plane, AWS_GROUP):
        yield subnet_zones(group, "vpcZoneIdentifiers", stack)


def subnet_zones(resource: Resource, path: str, stack: Stack) -> set[str]:
    """Return the zones of the subnets in the property `path` of `resource`.

    Subnets that were created outside this Pulumi program are ignored.
    """
    zones = {subnet.properties.text("availabilityZone") for subnet in stack.sources(resource, path, AWS_SUBNET)}
    return zones - {""}


@stack_rule(
    types=MANAGED,
    severity=Severity.CRITICAL,
    satisfy="On EKS, use subnets in three zones. On AKS, list three availabilityZones for the system nodes. On GKE, set"
    " `location` to a region. The node pools together must span the zones too.",
    schema=ZONES_SCHEMA,
)
def clusters_span_zones(cluster: Resource, stack: Stack, config: Config) -> Iterator[str]:
    """A managed control plane and its system nodes survive a zone failure only if they span several zones."""
    needed: int = config["zones"]
    match cluster.type:
        case _ if cluster.is_a(EKS):
            yield from eks_zones(cluster, stack, needed)
        case _ if cluster.is_a(AKS):
            yield from aks_zones(cluster, stack, needed)
        case _:
            yield from gke_zones(cluster, needed)
            if not is_automatic(cluster):
                yield from pool_zones(list(node_pools.gke_pools(cluster, stack)), needed, "nodes", "nodeLocations")


def pool_zones(pools: list[Placement], needed: int, purpose: str, setting: str) -> Iterator[str]:
    if found := shortfall(pools, needed):
        yield f"for its {purpose}, the cluster has {found}. Run nodes in {needed} zones, with the pools' {setting}."


def eks_zones(cluster: Resource, stack: Stack, needed: int) -> Iterator[str]:
    subnets = node_pools.subnet_placement(cluster, "vpcConfig.subnetIds", stack)
    if not subnets.is_verified and (zones := declared_zones(cluster, stack)):
        subnets = Placement(frozenset(zones))
    if found := shortfall([subnets], needed):
        yield f"the EKS cluster has subnets in {found}; add subnets until they span {needed} zones."
        return
    if not is_automatic(cluster):
        yield from pool_zones(list(node_pools.eks_pools(cluster, stack)), needed, "nodes", "subnetIds")
    if not subnets.is_verified:
        raise UnverifiableError("the zones of vpcConfig.subnetIds")


def declared_zones(cluster: Resource, stack: Stack) -> set[str]:
    """Return the `zones` input of an EKS cluster's parent kube-ha component.

    The component itself verifies that existing subnets are in these zones.
    """
    control_planes = (
        control_plane for control_plane in stack.of_type(CONTROL_PLANE) if cluster in stack.inside(control_plane, EKS)
    )
    return {zone for control_plane in control_planes for zone in control_plane.component.texts("zones")}


def aks_zones(cluster: Resource, stack: Stack, needed: int) -> Iterator[str]:
    if is_automatic(cluster):
        return
    pools = list(node_pools.aks_pools(cluster, stack))
    system = [pool for pool in pools if pool.text("mode") == "System"]
    yield from pool_zones(list(map(node_pools.aks_placement, system)), needed, "system nodes", "availabilityZones")
    if system and all("CriticalAddonsOnly" in str(pool.known("nodeTaints")) for pool in system):
        others = [node_pools.aks_placement(pool) for pool in pools if pool not in system]
        yield from pool_zones(others, needed, "applications", "availabilityZones")


def gke_zones(cluster: Resource, needed: int) -> Iterator[str]:
    location = cluster.properties.text("location")
    if GCP_ZONE.search(location):
        yield (
            f"the GKE cluster's location {location} is a single zone; set the location to the region"
            f" {location.rsplit('-', 1)[0]}."
        )
    elif cluster.is_computed("nodeLocations") and cluster.properties.values.get("nodeLocations") is UNKNOWN:
        if needed > GKE_DEFAULT_ZONES:
            raise UndecidedError("nodeLocations")
    elif cluster.properties.has("nodeLocations"):
        zones = cluster.properties.texts("nodeLocations")
        if len(set(zones)) < needed:
            yield (
                f"the GKE cluster's nodeLocations lists only {len(set(zones))} zone(s). List {needed} zones,"
                " or remove nodeLocations to use the default zones."
            )
