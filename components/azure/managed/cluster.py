"""AKS cluster with its node pools and maintenance windows."""

from collections.abc import Sequence
from dataclasses import dataclass
from ipaddress import IPv4Network
from typing import Final

import pulumi
from pulumi_azure_native import containerservice as aks

from kube_ha.components.azure.existing_network import ExistingNetwork
from kube_ha.components.azure.identity import Identity
from kube_ha.components.azure.managed import node_pools
from kube_ha.components.azure.managed.availability_settings import AvailabilitySettings
from kube_ha.components.azure.managed.encryption import Encryption
from kube_ha.components.azure.managed.node_pools import Nodes
from kube_ha.components.azure.network import Network
from kube_ha.components.azure.placement import Placement
from kube_ha.control_plane.node_pools import NodePool
from kube_ha.settings.network import NetworkSettings

DNS_ADDRESS_OFFSET: Final = 10
"""Position of the cluster DNS address in the Service CIDR range. AKS conventionally uses the address that ends in .10.
"""

WINDOWS: Final = {"aksManagedAutoUpgradeSchedule": "Tuesday", "aksManagedNodeOSUpgradeSchedule": "Wednesday"}
"""Maps each AKS maintenance schedule to the weekday on which it runs.

Kubernetes upgrades and node image updates run on different working days, when operators are available.
"""
WINDOW_START: Final = "02:00"
WINDOW_HOURS: Final = 4
"""Length of an AKS maintenance window in hours. This is the minimum that AKS allows."""

ZONE_LABEL: Final = "topology.kubernetes.io/zone"


@dataclass(frozen=True, kw_only=True)
class ClusterArgs:
    place: Placement
    tier: str
    availability: AvailabilitySettings
    zones: Sequence[str]
    nodes: Nodes
    workers: Sequence[NodePool]
    version: str | None
    """Kubernetes minor version. None lets AKS choose."""
    ranges: NetworkSettings
    public_cidrs: Sequence[IPv4Network]
    """CIDR ranges that may reach the API from the internet. If empty, the API has no public address."""
    administrators: Sequence[str]
    network: Network | ExistingNetwork
    identity: Identity
    encryption: Encryption | None
    logs: pulumi.Input[str] | None
    """ID of the Log Analytics workspace to which Container insights writes, or None if logs are disabled."""


class Cluster(pulumi.ComponentResource):
    resource: aks.ManagedCluster
    host: pulumi.Output[str]
    issuer: pulumi.Output[dict[str, str]]

    def __init__(self, name: str, args: ClusterArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:azure:Cluster", name, None, opts)
        self.name, self.args = name, args
        self.resource = self.create_cluster()
        # AKS deletes these resources with the cluster. Separate deletions would have to wait for each other.
        deleted_with_cluster = pulumi.ResourceOptions(parent=self, deleted_with=self.resource)
        if args.availability.own_system_pool:
            node_pools.create_workload_pools(name, args.nodes, args.zones, self.resource.name, deleted_with_cluster)
        for pool in args.workers:
            node_pools.create_worker_pool(
                f"{name}-workers-{pool.group}", args.nodes, pool, self.resource.name, deleted_with_cluster
            )
        for window, day in WINDOWS.items():
            self.create_maintenance_window(window, day, deleted_with_cluster)
        host = self.resource.fqdn if args.public_cidrs else self.resource.private_fqdn
        self.host = host.apply(str)
        self.issuer = pulumi.Output.all(url=self.resource.oidc_issuer_profile.issuer_url)
        self.register_outputs({"host": self.host})

    def create_cluster(self) -> aks.ManagedCluster:
        args = self.args
        return aks.ManagedCluster(
            self.name,
            **args.place.arguments,
            sku=aks.ManagedClusterSKUArgs(name="Base", tier=args.tier),
            support_plan="KubernetesOfficial",
            kubernetes_version=args.version,
            dns_prefix=self.name,
            node_resource_group=pulumi.Output.concat(args.place.resource_group, "-nodes"),
            agent_pool_profiles=[
                node_pools.system_pool(args.nodes, args.zones, exclusive=args.availability.own_system_pool),
            ],
            identity=aks.ManagedClusterIdentityArgs(
                type=aks.ResourceIdentityType.USER_ASSIGNED, user_assigned_identities=[args.identity.id]
            ),
            identity_profile={"kubeletidentity": self.kubelet_identity()},
            disable_local_accounts=True,
            enable_rbac=True,
            aad_profile=aks.ManagedClusterAADProfileArgs(
                managed=True, enable_azure_rbac=True, admin_group_object_ids=list(args.administrators)
            ),
            oidc_issuer_profile=aks.ManagedClusterOIDCIssuerProfileArgs(enabled=True),
            api_server_access_profile=self.access_profile(),
            network_profile=self.network_profile(),
            security_profile=self.security_profile(),
            disk_encryption_set_id=args.encryption.disk_encryption_set if args.encryption else None,
            auto_upgrade_profile=aks.ManagedClusterAutoUpgradeProfileArgs(
                # A stack that sets a minor version stays on that version and gets only its patches.
                upgrade_channel="patch" if args.version else "stable",
                node_os_upgrade_channel="NodeImage",
            ),
            azure_monitor_profile=self.monitor_profile(),
            addon_profiles=self.addon_profiles(),
            opts=pulumi.ResourceOptions(
                parent=self,
                protect=True,
                depends_on=[args.identity, *([args.encryption] if args.encryption else [])],
            ),
        )

    def kubelet_identity(self) -> aks.UserAssignedIdentityArgs:
        kubelet = self.args.identity.kubelet
        return aks.UserAssignedIdentityArgs(
            resource_id=kubelet.id, client_id=kubelet.client_id, object_id=kubelet.principal_id
        )

    def access_profile(self) -> aks.ManagedClusterAPIServerAccessProfileArgs:
        """Return the AKS settings for public or private access to the API server.

        In both cases, nodes reach the API server through the virtual network.
        """
        public = bool(self.args.public_cidrs)
        return aks.ManagedClusterAPIServerAccessProfileArgs(
            enable_vnet_integration=True,
            subnet_id=self.args.network.api_server_subnet,
            # `kube-ha connect` uses the run command, subject to Azure RBAC. A public API does not need it.
            disable_run_command=public,
            enable_private_cluster=not public,
            enable_private_cluster_public_fqdn=None if public else False,
            private_dns_zone=None if public else "system",
            authorized_ip_ranges=[str(cidr) for cidr in self.args.public_cidrs] if public else None,
        )

    def network_profile(self) -> aks.ContainerServiceNetworkProfileArgs:
        """Return the AKS network settings: Azure CNI Overlay, in which pods have their own address range.

        Outbound traffic uses a zone-redundant load balancer. In a user's existing network, it may use that network's
        NAT gateway or default route instead.
        """
        ranges = self.args.ranges
        return aks.ContainerServiceNetworkProfileArgs(
            network_plugin="azure",
            network_plugin_mode="overlay",
            network_dataplane="cilium",
            network_policy="cilium",
            pod_cidr=str(ranges.pod_cidr),
            service_cidr=str(ranges.service_cidr),
            dns_service_ip=str(ranges.service_cidr[DNS_ADDRESS_OFFSET]),
            load_balancer_sku="standard",
            outbound_type=self.args.network.outbound,
        )

    def security_profile(self) -> aks.ManagedClusterSecurityProfileArgs:
        kms = None
        if self.args.encryption:
            kms = aks.AzureKeyVaultKmsArgs(
                enabled=True,
                key_id=self.args.encryption.etcd_key,
                key_vault_resource_id=self.args.encryption.vault_id,
                key_vault_network_access="Private",
            )
        return aks.ManagedClusterSecurityProfileArgs(
            workload_identity=aks.ManagedClusterSecurityProfileWorkloadIdentityArgs(enabled=True),
            azure_key_vault_kms=kms,
        )

    def monitor_profile(self) -> aks.ManagedClusterAzureMonitorProfileArgs | None:
        if not self.args.availability.insights:
            return None
        return aks.ManagedClusterAzureMonitorProfileArgs(
            metrics=aks.ManagedClusterAzureMonitorProfileMetricsArgs(
                enabled=True,
                kube_state_metrics=aks.ManagedClusterAzureMonitorProfileKubeStateMetricsArgs(
                    metric_labels_allowlist=f"nodes=[{ZONE_LABEL}]"
                ),
            )
        )

    def addon_profiles(self) -> dict[str, aks.ManagedClusterAddonProfileArgs] | None:
        if self.args.logs is None or not self.args.availability.insights:
            return None
        config = {"logAnalyticsWorkspaceResourceID": self.args.logs, "useAADAuth": "true"}
        return {"omsagent": aks.ManagedClusterAddonProfileArgs(enabled=True, config=config)}

    def create_maintenance_window(self, window: str, day: str, opts: pulumi.ResourceOptions) -> None:
        aks.MaintenanceConfiguration(
            f"{self.name}-{window}",
            config_name=window,
            resource_group_name=self.args.place.resource_group,
            resource_name_=self.resource.name,
            maintenance_window=aks.MaintenanceWindowArgs(
                schedule=aks.ScheduleArgs(weekly=aks.WeeklyScheduleArgs(day_of_week=day, interval_weeks=1)),
                start_time=WINDOW_START,
                duration_hours=WINDOW_HOURS,
                utc_offset="+00:00",
            ),
            opts=opts,
        )
