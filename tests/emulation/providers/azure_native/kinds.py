"""The resource types that the mock Azure provider can validate, and their locations in the Azure SDK."""

from collections.abc import Mapping
from typing import Final

from tests.emulation.providers.azure_native.api import Api

MONITOR: Final = "monitor.v2022_06_01"

TYPES: Final[Mapping[str, Api]] = {
    "alertsmanagement:PrometheusRuleGroup": Api(
        "prometheusrulegroups", "prometheus_rule_groups", "PrometheusRuleGroupResource"
    ),
    "authorization:RoleAssignment": Api(
        "authorization.v2022_04_01", "role_assignments", "RoleAssignmentCreateParameters", "create"
    ),
    "compute:DiskEncryptionSet": Api("compute", "disk_encryption_sets", "DiskEncryptionSet"),
    "containerservice:AgentPool": Api("containerservice", "agent_pools", "AgentPool"),
    "containerservice:MaintenanceConfiguration": Api(
        "containerservice", "maintenance_configurations", "MaintenanceConfiguration"
    ),
    "containerservice:ManagedCluster": Api("containerservice", "managed_clusters", "ManagedCluster"),
    "containerservice:TrustedAccessRoleBinding": Api(
        "containerservice", "trusted_access_role_bindings", "TrustedAccessRoleBinding"
    ),
    "dataprotection:BackupInstance": Api("dataprotection", "backup_instances", "BackupInstanceResource"),
    "dataprotection:BackupPolicy": Api("dataprotection", "backup_policies", "BaseBackupPolicyResource"),
    "dataprotection:BackupVault": Api("dataprotection", "backup_vaults", "BackupVaultResource"),
    "keyvault:Key": Api("keyvault", "keys", "KeyCreateParameters", "create_if_not_exist"),
    "keyvault:Vault": Api("keyvault", "vaults", "VaultCreateOrUpdateParameters"),
    "kubernetesconfiguration:Extension": Api("kubernetesconfiguration.extensions", "extensions", "Extension", "create"),
    "managedidentity:UserAssignedIdentity": Api("msi.v2024_11_30", "user_assigned_identities", "Identity"),
    "monitor:ActionGroup": Api(MONITOR, "action_groups", "ActionGroupResource"),
    "monitor:AzureMonitorWorkspace": Api(
        "monitorworkspaces", "azure_monitor_workspaces", "AzureMonitorWorkspaceResource"
    ),
    "monitor:DataCollectionEndpoint": Api(
        MONITOR, "data_collection_endpoints", "DataCollectionEndpointResource", "create"
    ),
    "monitor:DataCollectionRule": Api(MONITOR, "data_collection_rules", "DataCollectionRuleResource", "create"),
    "monitor:DataCollectionRuleAssociation": Api(
        MONITOR, "data_collection_rule_associations", "DataCollectionRuleAssociationProxyOnlyResource", "create"
    ),
    "monitor:DiagnosticSetting": Api(
        "monitor.v2021_05_01_preview", "diagnostic_settings", "DiagnosticSettingsResource"
    ),
    "monitor:MetricAlert": Api("monitor.v2018_03_01", "metric_alerts", "MetricAlertResource"),
    "network:Subnet": Api("network", "subnets", "Subnet"),
    "network:VirtualNetwork": Api("network", "virtual_networks", "VirtualNetwork"),
    "operationalinsights:Workspace": Api("loganalytics", "workspaces", "Workspace"),
    "resources:ResourceGroup": Api("resource.resources", "resource_groups", "ResourceGroup"),
    "storage:BlobContainer": Api("storage", "blob_containers", "BlobContainer", "create"),
    "storage:BlobServiceProperties": Api(
        "storage",
        "blob_services",
        "BlobServiceProperties",
        "set_service_properties",
        fixed_properties={"blobServicesName": "default"},
    ),
    "storage:StorageAccount": Api("storage", "storage_accounts", "StorageAccountCreateParameters", "create"),
}
