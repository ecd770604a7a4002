"""Emulated run for AKS. The mock provider validates every request against the Azure SDK models."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from kube_ha.cli.acceptance.steps import CheckError
from kube_ha.components.azure.managed.availability_settings import AVAILABILITY_SETTINGS
from kube_ha.control_plane.node_pools import node_pools
from kube_ha.platforms.registry import Cloud
from kube_ha.settings.plans.managed import MANAGED_PLANS
from kube_ha.settings.stack import Settings
from tests.emulation.providers.azure_native.package import package
from tests.emulation.runs.project import Project
from tests.emulation.runs.published_scene import PublishedScene
from tests.emulation.runs.scene import WORKERS
from tests.emulation.runs.second_year import ADMINISTRATORS

CLUSTER: Final = "azure-native:containerservice:ManagedCluster"
POOL: Final = "azure-native:containerservice:AgentPool"
ENCRYPTION_SET: Final = "azure-native:compute:DiskEncryptionSet"
ROLE: Final = "azure-native:authorization:RoleAssignment"


@contextmanager
def scene(project: Project, settings: Settings) -> Iterator[Aks]:
    yield Aks(project.folder / "ledger", settings)


class Aks(PublishedScene):
    changes: Mapping[str, Any] = {
        "nodes": {"perZone": 2},
        "workers": WORKERS,
        "tags": {"team": "platform"},
        "administrators": ADMINISTRATORS[Cloud.AZURE],
    }
    kept = (":ManagedCluster", ":AgentPool", ":Vault", ":Key", ":BackupVault", ":BackupInstance", ":StorageAccount")
    kinds = package("").kinds
    alarms = "azure-native:monitor:MetricAlert"
    outliving = (
        *(":Vault", ":Key", ":DiskEncryptionSet", ":RoleAssignment"),
        *(":ResourceGroup", ":StorageAccount", ":BlobServiceProperties", ":BlobContainer"),
        *(":BackupVault", ":BackupPolicy", ":BackupInstance"),
    )

    def __init__(self, folder: Path, settings: Settings) -> None:
        super().__init__(folder, {})
        self.settings = settings
        self.availability = AVAILABILITY_SETTINGS[settings.scenario]

    def inspect(self) -> list[str]:
        (cluster,) = (entry.state for entry in self.ledger.entries(CLUSTER))
        problems = [*self.cluster_problems(cluster), *self.pool_problems(cluster)]
        if problems:
            raise CheckError("\n".join(problems))
        zones = len(self.settings.topology.zones)
        return [
            f"a cluster of tier {cluster['sku']['tier']} with nodes in {zones} zone{'s' if zones > 1 else ''}",
            "the API server has only a private address, and local accounts are disabled",
            *(["Secrets are encrypted with the stack's key"] if self.availability.etcd_key else []),
        ]

    def describe_retained(self) -> str:
        """Also check that each retained disk encryption set keeps its role, and that no other role remains."""
        expected = sorted(entry.state["identity"]["principalId"] for entry in self.ledger.entries(ENCRYPTION_SET))
        principals = sorted(entry.state["principalId"] for entry in self.ledger.entries(ROLE))
        if principals != expected:
            raise CheckError(f"destroy left roles for the principals {principals}; expected {expected}")
        return super().describe_retained()

    def cluster_problems(self, cluster: Mapping[str, Any]) -> Iterator[str]:
        tier = MANAGED_PLANS[Cloud.AZURE][self.settings.scenario].tier
        if cluster["sku"]["tier"] != tier:
            yield f"the cluster's tier is {cluster['sku']['tier']}; expected {tier}"
        if "fqdn" in cluster or "privateFQDN" not in cluster:
            yield "the API server has a public address"
        if cluster["disableLocalAccounts"] is not True:
            yield "local accounts are enabled"
        if self.availability.etcd_key and not cluster["securityProfile"]["azureKeyVaultKms"]["enabled"]:
            yield "Secrets are not encrypted with the stack's key"

    def pool_problems(self, cluster: Mapping[str, Any]) -> Iterator[str]:
        expected_zones = set(self.settings.topology.zones)
        pools = [entry.state for entry in self.ledger.entries(POOL)]
        for pool in cluster["agentPoolProfiles"]:
            if set(pool["availabilityZones"]) != expected_zones:
                yield f"node pool {pool['name']} has unexpected zones: {', '.join(pool['availabilityZones'])}"
        workload_zones = {zone for pool in pools for zone in pool["availabilityZones"]}
        groups = {pool.name for pool in node_pools(self.settings, self.availability.node_type)}
        if missing := groups - {pool["agentPoolName"] for pool in pools}:
            yield f"node pool not found: {', '.join(missing)}"
        if self.availability.own_system_pool and workload_zones != expected_zones:
            yield f"the workload node pools have unexpected zones: {', '.join(sorted(workload_zones)) or 'none'}"
