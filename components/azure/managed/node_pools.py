"""AKS node pools: one system pool across all zones, one workload pool per zone, and one pool per worker group."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import pulumi
from pulumi_azure_native import containerservice

from kube_ha.components.azure.placement import Placement
from kube_ha.control_plane.node_pools import NodePool, Taint

SYSTEM_PODS_ONLY: Final = "CriticalAddonsOnly=true:NoSchedule"

SPOT_KEY: Final = "kubernetes.azure.com/scalesetpriority"
SPOT_TAINT: Final = Taint(SPOT_KEY, "spot", "NoSchedule")
"""Taint that AKS adds to Spot nodes.

kube-ha also lists this taint in the node pool's inputs, so that Pulumi does not report a difference.
"""

DRAIN_MINUTES: Final = 30
"""Time that an upgrade waits for pods to be evicted within their disruption budgets. This is the AKS default."""


@dataclass(frozen=True, kw_only=True)
class Nodes:
    place: Placement
    subnet: pulumi.Input[str]
    type: str
    per_zone: int
    version: str | None = None
    """Not used. AKS rejects an upgrade of a cluster whose requests name the version of only some pools."""
    disk_gb: int | None = None


def pool_properties(nodes: Nodes, mode: str, zones: Sequence[str], taints: Sequence[str] = ()) -> dict[str, Any]:
    return {
        "mode": mode,
        "type": "VirtualMachineScaleSets",
        "availability_zones": list(zones),
        "count": nodes.per_zone * len(zones),
        "vm_size": nodes.type,
        "os_type": "Linux",
        "os_sku": "Ubuntu",
        "os_disk_size_gb": nodes.disk_gb,
        "vnet_subnet_id": nodes.subnet,
        "enable_node_public_ip": False,
        "node_taints": list(taints),
        "tags": nodes.place.tags,
        "upgrade_settings": containerservice.AgentPoolUpgradeSettingsArgs(
            max_surge="1",
            max_unavailable="0",
            drain_timeout_in_minutes=DRAIN_MINUTES,
            # Cordon a node that cannot be drained, so that an operator can inspect it while the upgrade continues.
            undrainable_node_behavior="Cordon",
        ),
    }


def system_pool(
    nodes: Nodes, zones: Sequence[str], *, exclusive: bool
) -> containerservice.ManagedClusterAgentPoolProfileArgs:
    """Return the profile of the AKS system node pool. If `exclusive` is true, a taint keeps workloads off its nodes."""
    taints = [SYSTEM_PODS_ONLY] if exclusive else []
    return containerservice.ManagedClusterAgentPoolProfileArgs(
        name="system", **pool_properties(nodes, "System", zones, taints)
    )


def create_workload_pools(
    name: str,
    nodes: Nodes,
    zones: Sequence[str],
    cluster: pulumi.Input[str],
    opts: pulumi.ResourceOptions,
    *,
    pool_names: Mapping[str, str] | None = None,
) -> list[containerservice.AgentPool]:
    """Create one AKS user node pool in each zone.

    A single pool across zones would place nodes wherever Azure has capacity. A zone could then have persistent volumes
    but no node.

    Args:
        pool_names: Maps each zone to its pool's name in Azure. Default: `zone1` and so on.
    """
    pools: list[containerservice.AgentPool] = []
    for zone in zones:
        pool = containerservice.AgentPool(
            f"{name}-zone{zone}",
            agent_pool_name=pool_names[zone] if pool_names else f"zone{zone}",
            resource_group_name=nodes.place.resource_group,
            resource_name_=cluster,
            **pool_properties(nodes, "User", [zone]),
            opts=opts.merge(pulumi.ResourceOptions(depends_on=[*pools[-1:]], delete_before_replace=False)),
        )
        pools.append(pool)
    return pools


def create_worker_pool(
    name: str, nodes: Nodes, pool: NodePool, cluster: pulumi.Input[str], opts: pulumi.ResourceOptions
) -> containerservice.AgentPool:
    """Create the AKS node pool for a worker group.

    The VM size and node count come from `pool`. Shared properties, such as the subnet, come from `nodes`.
    """
    properties = pool_properties(
        replace(nodes, type=pool.types[0], disk_gb=pool.disk_gb),
        "User",
        pool.zones,
        [str(taint) for taint in pool.taints],
    )
    properties |= {"node_labels": dict(pool.labels), "count": pool.min_size}
    if pool.autoscaled:
        # The autoscaler owns the node count. Setting it here would reset it on every update.
        properties |= {
            "count": None,
            "enable_auto_scaling": True,
            "min_count": pool.min_size,
            "max_count": pool.max_size,
        }
    if pool.spot:
        properties |= {
            "scale_set_priority": "Spot",
            "scale_set_eviction_policy": "Delete",
            "spot_max_price": -1,  # Pay up to the on-demand price.
            "node_labels": {**pool.labels, SPOT_KEY: SPOT_TAINT.value},
            "node_taints": [*properties["node_taints"], str(SPOT_TAINT)],
            "upgrade_settings": None,  # AKS rejects surge settings for Spot pools.
        }
    return containerservice.AgentPool(
        name,
        agent_pool_name=pool.name,
        resource_group_name=nodes.place.resource_group,
        resource_name_=cluster,
        **properties,
        opts=pulumi.ResourceOptions.merge(opts, pulumi.ResourceOptions(delete_before_replace=False)),
    )
