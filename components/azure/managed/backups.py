"""Azure Backup for an AKS cluster: Kubernetes objects go to a storage account, and volumes to disk snapshots."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Final

import pulumi
from pulumi_azure_native import authorization, containerservice, kubernetesconfiguration, resources, storage
from pulumi_azure_native import dataprotection as backup

from kube_ha.components.azure.managed.availability_settings import BackupPlan
from kube_ha.components.azure.managed.backup_policy import CLUSTERS, policy
from kube_ha.components.azure.placement import Placement
from kube_ha.components.azure.roles import Role, after_propagation, assign, principal_of
from kube_ha.components.azure.unchanging import unchanging
from kube_ha.components.deployed import Deployed

CONTAINER: Final = "backups"
EXTENSION: Final = "azure-aks-backup"
"""Name of the AKS backup extension. Azure's own tools look for the extension under this name."""
DELETED_BLOBS_DAYS: Final = 14


@dataclass(frozen=True, kw_only=True)
class BackupsArgs:
    place: Placement
    """Resource group, region and tags of the backup resources. The resource group is kept when the stack is destroyed.
    """
    plan: BackupPlan
    cluster: containerservice.ManagedCluster
    cluster_group: pulumi.Input[str]
    """Name of the cluster's resource group."""
    cluster_principal: pulumi.Input[str]
    nodes_subnet: pulumi.Input[str]
    tenant: pulumi.Input[str]
    subscription: pulumi.Input[str]
    after: Sequence[pulumi.Resource] = ()
    """Resources that change the cluster first. AKS rejects a change while another is in progress."""
    deployed: Deployed = field(default_factory=Deployed)


class Backups(pulumi.ComponentResource):
    """Backup vault, private storage account, resource group for snapshots, and the cluster's backup extension.

    The backup storage is kept when the stack is destroyed, so that the cluster can be restored afterwards.
    """

    vault_id: pulumi.Output[str]

    def __init__(self, name: str, args: BackupsArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:azure:Backups", name, None, opts)
        self.name, self.args = name, args
        self.child = pulumi.ResourceOptions(parent=self)
        # Uninstalling the extension needs running nodes, so let the deletion of the cluster remove it.
        self.within_cluster = pulumi.ResourceOptions(parent=self, deleted_with=args.cluster)
        self.retained = pulumi.ResourceOptions(parent=self, protect=True, retain_on_delete=True)
        self.vault = self.create_vault()
        self.vault_id = self.vault.id
        self.snapshots = resources.ResourceGroup(
            f"{name}-snapshots", location=args.place.location, tags=args.place.tags, opts=self.retained
        )
        self.account = self.create_storage_account()
        trusted_access = self.trust_vault()
        self.protect_cluster(
            [*self.grant_vault_access(), self.grant_snapshot_access(), self.install_extension([trusted_access])],
            trusted_access,
        )
        self.register_outputs({"vaultId": self.vault_id})

    def create_vault(self) -> backup.BackupVault:
        plan = self.args.plan
        return backup.BackupVault(
            self.name,
            **self.args.place.arguments,
            identity=backup.DppIdentityDetailsArgs(type="SystemAssigned"),
            properties=backup.BackupVaultArgs(
                storage_settings=[backup.StorageSettingArgs(datastore_type="VaultStore", type="ZoneRedundant")],
                security_settings=backup.SecuritySettingsArgs(
                    soft_delete_settings=backup.SoftDeleteSettingsArgs(
                        state=plan.soft_delete, retention_duration_in_days=plan.soft_delete_days
                    )
                ),
            ),
            opts=self.retained,
        )

    def create_storage_account(self) -> storage.StorageAccount:
        """Create a zone-redundant storage account that only the node subnet can reach. Shared keys are disabled."""
        account = storage.StorageAccount(
            # Account names have at most 24 letters and digits, and Pulumi's auto-naming adds eight.
            self.name.replace("-", "")[:16],
            **self.args.place.arguments,
            kind="StorageV2",
            sku=storage.SkuArgs(name="Standard_ZRS"),
            allow_blob_public_access=False,
            allow_shared_key_access=False,
            allow_cross_tenant_replication=False,
            enable_https_traffic_only=True,
            minimum_tls_version="TLS1_2",
            network_rule_set=storage.NetworkRuleSetArgs(
                default_action=storage.DefaultAction.DENY,
                bypass="AzureServices",
                virtual_network_rules=[
                    storage.VirtualNetworkRuleArgs(virtual_network_resource_id=self.args.nodes_subnet)
                ],
            ),
            opts=self.retained,
        )
        account_child = pulumi.ResourceOptions.merge(self.retained, pulumi.ResourceOptions(parent=account))
        storage.BlobServiceProperties(
            f"{self.name}-versions",
            blob_services_name="default",
            account_name=account.name,
            resource_group_name=self.args.place.resource_group,
            is_versioning_enabled=True,
            delete_retention_policy=storage.DeleteRetentionPolicyArgs(enabled=True, days=DELETED_BLOBS_DAYS),
            opts=account_child,
        )
        self.container = storage.BlobContainer(
            f"{self.name}-backups",
            container_name=CONTAINER,
            account_name=account.name,
            resource_group_name=self.args.place.resource_group,
            public_access=storage.PublicAccess.NONE,
            opts=account_child,
        )
        return account

    def trust_vault(self) -> pulumi.Resource:
        """Create the AKS Trusted Access binding that lets the backup vault reach the cluster's backup extension."""
        return containerservice.TrustedAccessRoleBinding(
            self.name,
            trusted_access_role_binding_name="backup",
            resource_group_name=self.args.cluster_group,
            resource_name_=self.args.cluster.name,
            source_resource_id=self.vault_id,
            roles=["Microsoft.DataProtection/backupVaults/backup-operator"],
            opts=self.within_cluster.merge(pulumi.ResourceOptions(depends_on=list(self.args.after))),
        )

    def grant_vault_access(self) -> list[authorization.RoleAssignment]:
        principal = principal_of(self.vault, self.vault.identity)
        vault_principal = unchanging(self.vault, "identity.principalId", principal, self.args.deployed)
        scopes = {"cluster": self.args.cluster.id, "snapshots": self.snapshots.id}
        return [
            assign(f"{self.name}-vault-reads-{label}", Role.READER, to=vault_principal, on=scope, opts=self.child)
            for label, scope in scopes.items()
        ]

    def grant_snapshot_access(self) -> authorization.RoleAssignment:
        return assign(
            f"{self.name}-cluster-keeps-snapshots",
            Role.CONTRIBUTOR,
            to=self.args.cluster_principal,
            on=self.snapshots.id,
            opts=self.child,
        )

    def install_extension(self, after: Sequence[pulumi.Resource] = ()) -> authorization.RoleAssignment:
        """Install the AKS backup extension, and give it write access to the storage account. Return that role
        assignment.
        """
        deployed = self.args.deployed
        endpoint = unchanging(self.account, "primaryEndpoints.blob", self.account.primary_endpoints.blob, deployed)
        extension = kubernetesconfiguration.Extension(
            self.name,
            extension_name=EXTENSION,
            cluster_rp="Microsoft.ContainerService",
            cluster_resource_name="managedClusters",
            cluster_name=self.args.cluster.name,
            resource_group_name=self.args.cluster_group,
            extension_type="microsoft.dataprotection.kubernetes",
            auto_upgrade_minor_version=True,
            release_train="stable",
            scope=kubernetesconfiguration.ScopeArgs(
                cluster=kubernetesconfiguration.ScopeClusterArgs(release_namespace="dataprotection-microsoft")
            ),
            configuration_settings={
                "configuration.backupStorageLocation.bucket": self.container.name,
                "configuration.backupStorageLocation.config.resourceGroup": self.args.place.resource_group,
                "configuration.backupStorageLocation.config.storageAccount": self.account.name,
                "configuration.backupStorageLocation.config.storageAccountURI": endpoint,
                "configuration.backupStorageLocation.config.subscriptionId": self.args.subscription,
                # Shared keys are disabled, so the extension authenticates with its own identity.
                "configuration.backupStorageLocation.config.useAAD": "true",
                "credentials.tenantId": self.args.tenant,
            },
            opts=self.within_cluster.merge(pulumi.ResourceOptions(depends_on=list(after))),
        )
        principal = principal_of(extension, extension.aks_assigned_identity)
        return assign(
            f"{self.name}-agent-writes",
            Role.STORAGE_BLOB_DATA_CONTRIBUTOR,
            to=unchanging(extension, "aksAssignedIdentity.principalId", principal, deployed),
            on=self.account.id,
            opts=self.child,
        )

    def protect_cluster(self, assignments: list[authorization.RoleAssignment], trusted_access: pulumi.Resource) -> None:
        """Start the cluster's scheduled backups by creating the Azure Backup policy and backup instance.

        Args:
            assignments: Role assignments that must take effect first. Azure checks them when it creates the backup
                instance.
        """
        plan = backup.BackupPolicy(
            self.name,
            resource_group_name=self.args.place.resource_group,
            vault_name=self.vault.name,
            properties=policy(self.args.plan),
            # Azure cannot modify the policy of an AKS backup.
            opts=self.retained.merge(pulumi.ResourceOptions(ignore_changes=["properties"])),
        )
        cluster: dict[str, Any] = {
            "resource_id": self.args.cluster.id,
            "resource_uri": self.args.cluster.id,
            "resource_name": self.args.cluster.name,
            "resource_type": CLUSTERS,
            "resource_location": self.args.place.location,
            "datasource_type": CLUSTERS,
        }
        backup_parameters = backup.KubernetesClusterBackupDatasourceParametersArgs(
            object_type="KubernetesClusterBackupDatasourceParameters",
            include_cluster_scope_resources=True,
            snapshot_volumes=True,
        )
        snapshots = backup.AzureOperationalStoreParametersArgs(
            object_type="AzureOperationalStoreParameters",
            data_store_type="OperationalStore",
            resource_group_id=self.snapshots.id,
        )
        backup.BackupInstance(
            self.name,
            resource_group_name=self.args.place.resource_group,
            vault_name=self.vault.name,
            tags=self.args.place.tags,
            properties=backup.BackupInstanceArgs(
                object_type="BackupInstance",
                friendly_name=self.name,
                data_source_info=backup.DatasourceArgs(**cluster, object_type="Datasource"),
                data_source_set_info=backup.DatasourceSetArgs(**cluster, object_type="DatasourceSet"),
                policy_info=backup.PolicyInfoArgs(
                    policy_id=after_propagation(plan.id, assignments),
                    policy_parameters=backup.PolicyParametersArgs(
                        backup_datasource_parameters_list=[backup_parameters], data_store_parameters_list=[snapshots]
                    ),
                ),
            ),
            # Deleting the backup instance would delete its backups.
            opts=pulumi.ResourceOptions.merge(
                self.retained, pulumi.ResourceOptions(depends_on=[trusted_access, *assignments])
            ),
        )
