"""The nodes of a managed cluster on Azure: for system pods one pool over all zones, for workloads one in each, and one
for each group of workers.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import pulumi
from pulumi_azure_native import containerservice

from kube_ha.components.azure.place import Place
from kube_ha.control_plane.node_pools import NodePool, Taint

SYSTEM_PODS_ONLY: Final = "CriticalAddonsOnly=true:NoSchedule"

SPOT_KEY: Final = "kubernetes.azure.com/scalesetpriority"
SPOT_TAINT: Final = Taint(SPOT_KEY, "spot", "NoSchedule")
"""The taint that AKS gives spot nodes by itself: named here too, so that it shows as no diff."""

DRAIN_MINUTES: Final = 30
"""How long an upgrade waits for a node's pods to leave as their disruption budgets let them; AKS' own default."""


@dataclass(frozen=True, kw_only=True)
class Nodes:
    """The settings that all pools share."""

    place: Place
    subnet: pulumi.Input[str]
    type: str
    per_zone: int
    version: str | None
    """Of Kubernetes; None leaves it as it is."""


def settings(nodes: Nodes, mode: str, zones: Sequence[str], taints: Sequence[str] = ()) -> dict[str, Any]:
    """A pool's properties, as both a cluster's first pool and later ones take them."""
    return {
        "mode": mode,
        "type": "VirtualMachineScaleSets",
        "availability_zones": list(zones),
        "count": nodes.per_zone * len(zones),
        "vm_size": nodes.type,
        "os_type": "Linux",
        "os_sku": "Ubuntu",
        "orchestrator_version": nodes.version,
        "vnet_subnet_id": nodes.subnet,
        "enable_node_public_ip": False,
        "node_taints": list(taints),
        "tags": nodes.place.tags,
        "upgrade_settings": containerservice.AgentPoolUpgradeSettingsArgs(
            max_surge="1",
            max_unavailable="0",
            drain_timeout_in_minutes=DRAIN_MINUTES,
            # A node whose pods may not leave is set aside for somebody to look at; the others go on.
            undrainable_node_behavior="Cordon",
        ),
    }


def system_pool(
    nodes: Nodes, zones: Sequence[str], *, exclusive: bool
) -> containerservice.ManagedClusterAgentPoolProfileArgs:
    """The pool that a cluster is made with.

    Args:
        exclusive: whether workloads are kept out.
    """
    taints = [SYSTEM_PODS_ONLY] if exclusive else []
    return containerservice.ManagedClusterAgentPoolProfileArgs(
        name="system", **settings(nodes, "System", zones, taints)
    )


def workload_pools(
    name: str, nodes: Nodes, zones: Sequence[str], cluster: pulumi.Input[str], opts: pulumi.ResourceOptions
) -> None:
    """A pool in each zone: one pool over all of them has its nodes where there is room, which is not always where its
    volumes are.
    """
    for zone in zones:
        containerservice.AgentPool(
            f"{name}-zone{zone}",
            agent_pool_name=f"zone{zone}",
            resource_group_name=nodes.place.resource_group,
            resource_name_=cluster,
            **settings(nodes, "User", [zone]),
            opts=opts,
        )


def worker_pool(
    name: str, nodes: Nodes, pool: NodePool, cluster: pulumi.Input[str], opts: pulumi.ResourceOptions
) -> None:
    """A pool of a group of workers, over its zones.

    Args:
        nodes: what all pools have in common; type and number are the group's own.
    """
    said = settings(replace(nodes, type=pool.types[0]), "User", pool.zones, [str(taint) for taint in pool.taints])
    said |= {"node_labels": dict(pool.labels), "count": pool.fewest}
    if pool.scaled:
        # Their number is the autoscaler's to say: each update would set it back.
        said |= {"count": None, "enable_auto_scaling": True, "min_count": pool.fewest, "max_count": pool.most}
    if pool.spot:
        said |= {
            "scale_set_priority": "Spot",
            "scale_set_eviction_policy": "Delete",
            "spot_max_price": -1,  # up to that of other machines
            "node_labels": {**pool.labels, SPOT_KEY: SPOT_TAINT.value},
            "node_taints": [*said["node_taints"], str(SPOT_TAINT)],
            "upgrade_settings": None,  # AKS has no surge for them, and refuses one
        }
    containerservice.AgentPool(
        name,
        agent_pool_name=pool.name,
        resource_group_name=nodes.place.resource_group,
        resource_name_=cluster,
        **said,
        opts=pulumi.ResourceOptions.merge(opts, pulumi.ResourceOptions(delete_before_replace=False)),
    )
