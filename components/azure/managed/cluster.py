"""AKS cluster with its node pools and maintenance windows."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from ipaddress import IPv4Network
from typing import Final

import pulumi
from pulumi_azure_native import containerservice as aks

from kube_ha.components.azure.existing_network import ExistingNetwork
from kube_ha.components.azure.identity import Identity
from kube_ha.components.azure.managed import listed_pools, node_pools, running
from kube_ha.components.azure.managed.availability_settings import AvailabilitySettings
from kube_ha.components.azure.managed.encryption import Encryption
from kube_ha.components.azure.managed.node_pools import Nodes
from kube_ha.components.azure.network import Network
from kube_ha.components.azure.placement import Placement
from kube_ha.components.azure.unchanging import unchanging
from kube_ha.components.deployed import Deployed, Outputs
from kube_ha.control_plane.node_pools import NodePool
from kube_ha.platforms.registry import Cloud
from kube_ha.settings.managed import CloudAddOn, MaintenanceSettings
from kube_ha.settings.network import NetworkSettings

DNS_ADDRESS_OFFSET: Final = 10
"""Position of the cluster DNS address in the Service CIDR range. AKS conventionally uses the address that ends in .10.
"""

WINDOWS: Final = ("aksManagedAutoUpgradeSchedule", "aksManagedNodeOSUpgradeSchedule")
"""Names of the maintenance schedules for Kubernetes upgrades and for node images."""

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
    maintenance: MaintenanceSettings = field(default_factory=MaintenanceSettings)
    add_ons: Sequence[CloudAddOn] = ()
    system_pool: Outputs = field(default_factory=dict)
    """The running system pool, whose zones and machines cannot change. Empty for a new cluster."""
    zone_pool_names: Mapping[str, str] | None = None
    deployed: Deployed = field(default_factory=Deployed)
    live: Outputs = field(default_factory=dict)
    """The cluster as Azure reports it now. If empty, the cluster's list of pools is never ignored."""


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
        self.pools: list[aks.AgentPool] = []
        if args.availability.own_system_pool:
            self.pools = node_pools.create_workload_pools(
                name, args.nodes, args.zones, self.resource.name, deleted_with_cluster, pool_names=args.zone_pool_names
            )
        for pool in args.workers:
            # AKS rejects a change to a cluster while another is in progress, so each pool waits for the previous pool.
            in_turn = deleted_with_cluster.merge(pulumi.ResourceOptions(depends_on=[*self.pools[-1:]]))
            self.pools.append(
                node_pools.create_worker_pool(
                    f"{name}-workers-{pool.group}", args.nodes, pool, self.resource.name, in_turn
                )
            )
        days = args.maintenance.window(Cloud.AZURE).days
        for window, day in zip(WINDOWS, (days[0], days[-1]), strict=True):
            self.create_maintenance_window(window, day.title(), deleted_with_cluster)
        host = self.resource.fqdn if args.public_cidrs else self.resource.private_fqdn
        host_path = "fqdn" if args.public_cidrs else "privateFQDN"
        self.host = unchanging(self.resource, host_path, host.apply(str), args.deployed)
        issuer_url = self.resource.oidc_issuer_profile.issuer_url
        self.issuer = pulumi.Output.all(
            url=unchanging(self.resource, "oidcIssuerProfile.issuerURL", issuer_url, args.deployed)
        )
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
            agent_pool_profiles=[self.system_pool()],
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
                upgrade_channel=args.maintenance.channel or ("patch" if args.version else "stable"),
                node_os_upgrade_channel="NodeImage",
            ),
            azure_monitor_profile=self.monitor_profile(),
            addon_profiles=self.addon_profiles(),
            opts=pulumi.ResourceOptions(
                parent=self,
                protect=True,
                depends_on=[args.identity, *([args.encryption] if args.encryption else [])],
                transforms=[listed_pools.ignore_if_unchanged(args.live)] if self.keeps_other_pools() else None,
            ),
        )

    def keeps_other_pools(self) -> bool:
        """Return whether the running cluster has pools besides its system pool, and the update deletes none of them."""
        args = self.args
        deployed = {pool["name"] for pool in args.deployed.of_type(running.POOL).values()}
        wanted = {*(args.zone_pool_names or {}).values(), *(pool.name for pool in args.workers)}
        return len(args.live.get(listed_pools.POOLS, ())) > 1 and deployed <= wanted

    def system_pool(self) -> aks.ManagedClusterAgentPoolProfileArgs:
        """Return the system pool. If it has only system pods, it keeps AKS's default disk size."""
        args, is_exclusive = self.args, self.args.availability.own_system_pool
        nodes = replace(
            args.nodes,
            type=args.system_pool.get("vmSize", args.nodes.type),
            disk_gb=None if is_exclusive else args.nodes.disk_gb,
        )
        # Azure returns the zones in any order.
        zones = [zone for zone in args.zones if zone in args.system_pool.get("availabilityZones", args.zones)]
        return node_pools.system_pool(nodes, zones, exclusive=is_exclusive)

    def kubelet_identity(self) -> aks.UserAssignedIdentityArgs:
        identity = self.args.identity
        return aks.UserAssignedIdentityArgs(
            resource_id=identity.kubelet_id,
            client_id=identity.kubelet_client_id,
            object_id=identity.kubelet_principal_id,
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
        profiles = {
            add_on.name: aks.ManagedClusterAddonProfileArgs(
                enabled=add_on.enabled,
                config={
                    key: value if isinstance(value, str) else json.dumps(value)
                    for key, value in add_on.configuration.items()
                }
                or None,
            )
            for add_on in self.args.add_ons
        }
        if self.args.logs is not None and self.args.availability.insights:
            config = {"logAnalyticsWorkspaceResourceID": self.args.logs, "useAADAuth": "true"}
            profiles["omsagent"] = aks.ManagedClusterAddonProfileArgs(enabled=True, config=config)
        return profiles or None

    def create_maintenance_window(self, window: str, day: str, opts: pulumi.ResourceOptions) -> None:
        times = self.args.maintenance.window(Cloud.AZURE)
        aks.MaintenanceConfiguration(
            f"{self.name}-{window}",
            config_name=window,
            resource_group_name=self.args.place.resource_group,
            resource_name_=self.resource.name,
            maintenance_window=aks.MaintenanceWindowArgs(
                schedule=aks.ScheduleArgs(weekly=aks.WeeklyScheduleArgs(day_of_week=day, interval_weeks=1)),
                start_time=f"{times.start_hour:02}:00",
                duration_hours=times.hours,
                utc_offset="+00:00",
            ),
            opts=opts,
        )
