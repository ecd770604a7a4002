"""A region's offers to a subscription: sizes of machines, room for them, and versions of Kubernetes."""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.cli.azure.session import Azure
from kube_ha.cli.finding import Finding, note, problem, room
from kube_ha.components.azure.needs import CLUSTER_TAG, Needs, Pool
from kube_ha.settings.stack import NAMESPACE

COMPUTE: Final = "/providers/Microsoft.Compute"
COMPUTE_VERSION: Final = "2024-07-01"
SKUS_VERSION: Final = "2021-07-01"
AKS_VERSION: Final = "2025-05-01"

MORE: Final = "https://learn.microsoft.com/azure/quotas/quickstart-increase-quota-portal"
"""How more is asked for."""

ALL: Final = "cores"
SPOT: Final = "lowprioritycores"
"""Quotas of a region, whatever the size."""

PLAN: Final = "KubernetesOfficial"
"""The support that every stack takes; older versions have the long-term one alone."""
ALTERNATIVES: Final = 3
GENERAL: Final = re.compile(r"Standard_D\d+a?ds_v\d+")
"""Sizes like our own: as much memory to a vCPU, and a disk of their own."""


@dataclass(frozen=True, kw_only=True)
class Size:
    """A size of machine, as the subscription may have it."""

    name: str
    cores: int
    family: str
    """The family by which Azure counts quota."""
    zones: frozenset[str]


def sizes(azure: Azure) -> dict[str, Size]:
    """Of a region."""
    found = azure.listed(f"{COMPUTE}/skus", SKUS_VERSION, **{"$filter": f"location eq '{azure.region}'"})
    return {one["name"]: size(one) for one in found if one["resourceType"] == "virtualMachines"}


def size(sku: Mapping[str, Any]) -> Size:
    """A size's description, less this subscription's restrictions."""
    zones = {zone for place in sku["locationInfo"] for zone in place.get("zones", [])}
    for restriction in sku.get("restrictions", []):
        whole = restriction["type"] == "Location"
        zones -= zones if whole else set(restriction["restrictionInfo"]["zones"])
    capabilities = {one["name"]: one["value"] for one in sku.get("capabilities", [])}
    cores = int(capabilities.get("vCPUs", 0))
    return Size(name=sku["name"], cores=cores, family=sku.get("family", ""), zones=frozenset(zones))


def machines(azure: Azure, stack: str, needs: Needs, grown: Needs) -> Iterator[Finding]:
    """Zones that lack the nodes' size, and quotas that lack room for them."""
    offered = sizes(azure)
    # Of pools with the same setting the first has the zones of all.
    for pool in {pool.setting: pool for pool in reversed(needs.pools)}.values():
        yield from missing(pool, offered, azure.region)
    larger = quotas(azure, stack, grown, offered) if grown != needs else ()
    yield from room(quotas(azure, stack, needs, offered), larger)


def missing(pool: Pool, offered: Mapping[str, Size], region: str) -> Iterator[Finding]:
    """Zones of a pool that lack its nodes' size."""
    wanted = offered.get(pool.type)
    lacking = [zone for zone in pool.zones if wanted is None or zone not in wanted.zones]
    if not lacking:
        return
    others = sorted(
        one.name
        for one in offered.values()
        if GENERAL.fullmatch(one.name)
        and one.zones >= set(pool.zones)
        and (wanted is None or one.cores == wanted.cores)
    )
    instead = f", such as {', '.join(others[-ALTERNATIVES:])}" if others else ""
    yield problem(
        f"this subscription has no {pool.type} in zone {', '.join(lacking)} of {region}; set"
        f" {NAMESPACE}:{pool.setting} to a size that all zones of the stack have{instead}, or choose other"
        f" {NAMESPACE}:zones"
    )


def quotas(azure: Azure, stack: str, needs: Needs, offered: Mapping[str, Size]) -> Iterator[Finding]:
    """Quotas with too few vCPUs for the nodes, and for one more in each pool while an upgrade rolls."""
    usages = {
        one["name"]["value"].lower(): one
        for one in azure.listed(f"{COMPUTE}/locations/{azure.region}/usages", COMPUTE_VERSION)
    }
    takes: Counter[str] = Counter()
    surge: Counter[str] = Counter()
    for pool in needs.pools:
        if size := offered.get(pool.type):
            for name in counted(size, spot=pool.spot):
                takes[name] += pool.nodes * size.cores
                surge[name] += 0 if pool.spot else size.cores
    own = running(azure, stack, offered)
    for name, wanted in takes.items():
        if (usage := usages.get(name)) is None:
            continue
        others = usage["currentValue"] - own[name]
        total, more = wanted + others, surge[name]
        if total + more <= usage["limit"]:
            continue
        say = problem if total > usage["limit"] else note
        yield say(
            f"{usage['name']['localizedValue']} in {azure.region}: the stack takes {wanted} and {more} more while an"
            f" upgrade rolls, others have {others}, and the quota is {usage['limit']}; ask for {total + more}"
            f" or more: {MORE}"
        )


def counted(size: Size, *, spot: bool) -> tuple[str, ...]:
    """The quotas for which a machine counts; spot machines have one for all sizes."""
    return (SPOT,) if spot else (ALL, size.family.lower())


def running(azure: Azure, stack: str, offered: Mapping[str, Size]) -> Counter[str]:
    """Quota → vCPUs that the stack has already: they are not counted twice."""
    found: Counter[str] = Counter()
    for one in azure.listed(f"{COMPUTE}/virtualMachineScaleSets", COMPUTE_VERSION):
        size = offered.get(one["sku"]["name"])
        if size and one["location"] == azure.region and one.get("tags", {}).get(CLUSTER_TAG) == stack:
            profile = one.get("properties", {}).get("virtualMachineProfile", {})
            for name in counted(size, spot=profile.get("priority") == "Spot"):
                found[name] += size.cores * one["sku"]["capacity"]
    return found


def versions(azure: Azure, wanted: str | None) -> Iterator[Finding]:
    """Whether the region makes a cluster of this version."""
    if wanted is None:
        return
    path = f"/providers/Microsoft.ContainerService/locations/{azure.region}/kubernetesVersions"
    found = [
        one["version"]
        for one in azure.get(path, AKS_VERSION)["values"]
        if PLAN in one["capabilities"]["supportPlan"] and not one.get("isPreview")
    ]
    if wanted not in found:
        offered = ", ".join(sorted(found, key=lambda version: int(version.split(".")[1])))
        yield problem(
            f"{azure.region} makes no cluster of Kubernetes {wanted}: set {NAMESPACE}:kubernetesVersion to one of"
            f" {offered}, or leave it out"
        )
