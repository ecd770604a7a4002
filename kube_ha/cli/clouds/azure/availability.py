"""Checks what an Azure region offers to a subscription: VM sizes, vCPU quotas and Kubernetes versions."""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.components.azure.needs import CLUSTER_TAG, Pool, Requirements
from kube_ha.operations.base.finding import Finding, capacity_findings, note, problem
from kube_ha.operations.clouds.azure.node_pools import AKS_VERSION
from kube_ha.operations.clouds.azure.session import Azure
from kube_ha.settings.stack import NAMESPACE

COMPUTE: Final = "/providers/Microsoft.Compute"
COMPUTE_VERSION: Final = "2024-07-01"
SKUS_VERSION: Final = "2021-07-01"

QUOTA_URL: Final = "https://learn.microsoft.com/azure/quotas/quickstart-increase-quota-portal"

TOTAL_QUOTA: Final = "cores"
SPOT_QUOTA: Final = "lowprioritycores"
"""Name of the regional vCPU quota that Spot VMs of all sizes share."""

PLAN: Final = "KubernetesOfficial"
"""Azure's name for the standard AKS support plan, which every stack uses.

A stack can use only the Kubernetes versions of this plan, not those of the long-term support plan.
"""
ALTERNATIVES: Final = 3
GENERAL: Final = re.compile(r"Standard_D\d+a?ds_v\d+")
"""Pattern of the VM sizes to suggest when the requested size is unavailable.

Like the default size, these sizes are general-purpose and have a local disk.
"""


@dataclass(frozen=True, kw_only=True)
class Size:
    name: str
    cores: int
    family: str
    zones: frozenset[str]


def sizes(azure: Azure) -> dict[str, Size]:
    skus = azure.list_all(f"{COMPUTE}/skus", SKUS_VERSION, **{"$filter": f"location eq '{azure.region}'"})
    return {entry["name"]: parse_size(entry) for entry in skus if entry["resourceType"] == "virtualMachines"}


def parse_size(sku: Mapping[str, Any]) -> Size:
    """Convert an Azure SKU into a `Size`. Zones in which this subscription may not use the VM size are left out."""
    zones = {zone for place in sku["locationInfo"] for zone in place.get("zones", [])}
    for restriction in sku.get("restrictions", []):
        whole_region = restriction["type"] == "Location"
        zones -= zones if whole_region else set(restriction["restrictionInfo"]["zones"])
    capabilities = {entry["name"]: entry["value"] for entry in sku.get("capabilities", [])}
    cores = int(capabilities.get("vCPUs", 0))
    return Size(name=sku["name"], cores=cores, family=sku.get("family", ""), zones=frozenset(zones))


def check_machines(azure: Azure, stack: str, needs: Requirements, grown: Requirements) -> Iterator[Finding]:
    offered = sizes(azure)
    # Among pools that share a setting, the first pool covers all their zones.
    for pool in {pool.setting: pool for pool in reversed(needs.pools)}.values():
        yield from check_pool_zones(pool, offered, azure.region)
    larger = check_quotas(azure, stack, grown, offered) if grown != needs else ()
    yield from capacity_findings(check_quotas(azure, stack, needs, offered), larger)


def check_pool_zones(pool: Pool, offered: Mapping[str, Size], region: str) -> Iterator[Finding]:
    requested = offered.get(pool.type)
    unavailable = [zone for zone in pool.zones if requested is None or zone not in requested.zones]
    if not unavailable:
        return
    others = sorted(
        entry.name
        for entry in offered.values()
        if GENERAL.fullmatch(entry.name)
        and entry.zones >= set(pool.zones)
        and (requested is None or entry.cores == requested.cores)
    )
    suggestion = f", such as {', '.join(others[-ALTERNATIVES:])}" if others else ""
    yield problem(
        f"{pool.type} is not available to this subscription in zone {', '.join(unavailable)} of {region}. Set"
        f" {NAMESPACE}:{pool.setting} to a size that all of the stack's zones offer{suggestion}, or change"
        f" {NAMESPACE}:zones"
    )


def check_quotas(azure: Azure, stack: str, needs: Requirements, offered: Mapping[str, Size]) -> Iterator[Finding]:
    """Report vCPU quotas that are too low for the nodes, or for one extra node per pool during an upgrade."""
    usages = {
        entry["name"]["value"].lower(): entry
        for entry in azure.list_all(f"{COMPUTE}/locations/{azure.region}/usages", COMPUTE_VERSION)
    }
    demand: Counter[str] = Counter()
    surge: Counter[str] = Counter()
    for pool in needs.pools:
        if size := offered.get(pool.type):
            for name in quota_names(size, spot=pool.spot):
                demand[name] += pool.nodes * size.cores
                surge[name] += 0 if pool.spot else size.cores
    own = current_usage(azure, stack, offered)
    for name, requested in demand.items():
        if (usage := usages.get(name)) is None:
            continue
        others = usage["currentValue"] - own[name]
        total, extra = requested + others, surge[name]
        if total + extra <= usage["limit"]:
            continue
        make_finding = problem if total > usage["limit"] else note
        yield make_finding(
            f"{usage['name']['localizedValue']} in {azure.region}: the stack needs {requested}, plus {extra}"
            f" during an upgrade. Other resources use {others}, and the quota is {usage['limit']}. Request a"
            f" quota of at least {total + extra} at {QUOTA_URL}"
        )


def quota_names(size: Size, *, spot: bool) -> tuple[str, ...]:
    """Return the quotas that a VM counts against. Spot VMs of all sizes share one quota."""
    return (SPOT_QUOTA,) if spot else (TOTAL_QUOTA, size.family.lower())


def current_usage(azure: Azure, stack: str, offered: Mapping[str, Size]) -> Counter[str]:
    """Return the number of vCPUs of the stack's existing VMs, keyed by quota name.

    The quota check subtracts these vCPUs from the subscription's usage to avoid counting them twice.
    """
    used: Counter[str] = Counter()
    for entry in azure.list_all(f"{COMPUTE}/virtualMachineScaleSets", COMPUTE_VERSION):
        size = offered.get(entry["sku"]["name"])
        if size and entry["location"] == azure.region and entry.get("tags", {}).get(CLUSTER_TAG) == stack:
            profile = entry.get("properties", {}).get("virtualMachineProfile", {})
            for name in quota_names(size, spot=profile.get("priority") == "Spot"):
                used[name] += size.cores * entry["sku"]["capacity"]
    return used


def check_version(azure: Azure, requested: str | None) -> Iterator[Finding]:
    if requested is None:
        return
    path = f"/providers/Microsoft.ContainerService/locations/{azure.region}/kubernetesVersions"
    available = [
        entry["version"]
        for entry in azure.get(path, AKS_VERSION)["values"]
        if PLAN in entry["capabilities"]["supportPlan"] and not entry.get("isPreview")
    ]
    if requested not in available:
        offered = ", ".join(sorted(available, key=lambda version: int(version.split(".")[1])))
        yield problem(
            f"AKS does not offer Kubernetes {requested} in {azure.region}. Set {NAMESPACE}:kubernetesVersion to"
            f" one of {offered}, or remove the setting"
        )
