"""GKE node pool component."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

import pulumi
from pulumi_gcp import container

from kube_ha.components.gcp.managed.pools import Pool
from kube_ha.settings.workers import GpuSettings

SCOPES: Final = ("https://www.googleapis.com/auth/cloud-platform",)
"""OAuth scope of the nodes, which allows every Google API.

The IAM roles of the nodes' service account limit their access instead.
"""


@dataclass(frozen=True, kw_only=True)
class NodePoolArgs:
    project: str
    cluster: pulumi.Input[str]
    location: str
    """Region or zone of the cluster."""
    pool: Pool
    key_id: pulumi.Input[str] | None
    """KMS key of the boot disks. None selects Google-managed encryption."""
    node_account: pulumi.Input[str]
    labels: Mapping[str, str]


class NodePool(pulumi.ComponentResource):
    """Node pool with auto-repair and auto-upgrade. An upgrade creates a new node before it deletes an old node."""

    def __init__(self, name: str, args: NodePoolArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:gcp:NodePool", name, None, opts)
        self.resource = container.NodePool(
            name,
            name=args.pool.name,
            project=args.project,
            cluster=args.cluster,
            location=args.location,
            node_locations=list(args.pool.zones),
            **size_arguments(args.pool),
            management=container.NodePoolManagementArgs(auto_repair=True, auto_upgrade=True),
            upgrade_settings=container.NodePoolUpgradeSettingsArgs(strategy="SURGE", max_surge=1, max_unavailable=0),
            node_drain_configs=[container.NodePoolNodeDrainConfigArgs(respect_pdb_during_node_pool_deletion=True)],
            network_config=container.NodePoolNetworkConfigArgs(enable_private_nodes=True),
            node_config=node_config(args),
            opts=pulumi.ResourceOptions(
                parent=self,
                # By default, Pulumi deletes a resource with an explicit name before it creates the replacement.
                delete_before_replace=False if args.pool.name else None,
                ignore_changes=["initialNodeCount"] if args.pool.scaled else None,
                # GKE waits up to an hour for each node's pods. The provider's default allows an hour for the pool.
                custom_timeouts=pulumi.CustomTimeouts(update=f"{max(1, args.pool.max_size)}h"),
            ),
        )
        self.register_outputs({})


def size_arguments(pool: Pool) -> dict[str, Any]:
    if not pool.scaled:
        return {"node_count": pool.per_zone}
    scaling = container.NodePoolAutoscalingArgs(
        total_min_node_count=pool.min_size,
        total_max_node_count=pool.max_size,
        # Create Spot VMs in any zone that has capacity.
        location_policy="ANY" if pool.spot else "BALANCED",
    )
    return {"autoscaling": scaling, "initial_node_count": pool.initial_per_zone}


def accelerator(gpu: GpuSettings) -> container.NodePoolNodeConfigGuestAcceleratorArgs:
    driver = container.NodePoolNodeConfigGuestAcceleratorGpuDriverInstallationConfigArgs(gpu_driver_version="DEFAULT")
    return container.NodePoolNodeConfigGuestAcceleratorArgs(
        type=gpu.type, count=gpu.count, gpu_driver_installation_config=driver
    )


def node_config(args: NodePoolArgs) -> container.NodePoolNodeConfigArgs:
    pool = args.pool
    taints = [
        container.NodePoolNodeConfigTaintArgs(key=taint.key, value=taint.value, effect=taint.upper_case_effect)
        for taint in pool.taints
    ]
    return container.NodePoolNodeConfigArgs(
        machine_type=pool.machine_type,
        spot=pool.spot,
        guest_accelerators=[accelerator(pool.gpu)] if pool.gpu else None,
        disk_type=pool.disk_type,
        disk_size_gb=pool.disk_gb,
        boot_disk_kms_key=args.key_id,
        service_account=args.node_account,
        oauth_scopes=list(SCOPES),
        workload_metadata_config=container.NodePoolNodeConfigWorkloadMetadataConfigArgs(mode="GKE_METADATA"),
        shielded_instance_config=container.NodePoolNodeConfigShieldedInstanceConfigArgs(
            enable_secure_boot=True, enable_integrity_monitoring=True
        ),
        metadata={"disable-legacy-endpoints": "true"},
        labels=pool.labels or None,
        taints=taints or None,
        resource_labels=args.labels,
    )
