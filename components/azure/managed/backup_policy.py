"""Build an AKS cluster's Azure Backup policy from a backup interval and a retention period. Makes no API calls."""

from typing import Final

from pulumi_azure_native import dataprotection as backup

from kube_ha.components.azure.managed.availability_settings import BackupPlan

CLUSTERS: Final = "Microsoft.ContainerService/managedClusters"
SCHEDULE_START: Final = "2026-01-01T01:00:00+00:00"
"""Start time of the repeating backup schedule. 01:00 UTC is one hour before the AKS maintenance windows begin."""
TAG: Final = "Default"
DAILY_TAG: Final = "Daily"


def policy(plan: BackupPlan) -> backup.BackupPolicyArgs:
    snapshots = backup.DataStoreInfoBaseArgs(data_store_type="OperationalStore", object_type="DataStoreInfoBase")
    default_criteria = backup.TaggingCriteriaArgs(
        is_default=True, tagging_priority=99, tag_info=backup.RetentionTagArgs(tag_name=TAG)
    )
    daily_criteria = backup.TaggingCriteriaArgs(
        is_default=False,
        tagging_priority=25,
        tag_info=backup.RetentionTagArgs(tag_name=DAILY_TAG),
        criteria=[
            backup.ScheduleBasedBackupCriteriaArgs(
                object_type="ScheduleBasedBackupCriteria", absolute_criteria=["FirstOfDay"]
            )
        ],
    )
    days_by_tag = {DAILY_TAG: plan.keep_days, TAG: plan.keep_all_days} if plan.keep_all_days else {TAG: plan.keep_days}
    schedule = backup.ScheduleBasedTriggerContextArgs(
        object_type="ScheduleBasedTriggerContext",
        schedule=backup.BackupScheduleArgs(
            repeating_time_intervals=[f"R/{SCHEDULE_START}/{interval(plan.every_hours)}"]
        ),
        tagging_criteria=[daily_criteria, default_criteria] if plan.keep_all_days else [default_criteria],
    )
    return backup.BackupPolicyArgs(
        object_type="BackupPolicy",
        datasource_types=[CLUSTERS],
        policy_rules=[
            backup.AzureBackupRuleArgs(
                name="Backup",
                object_type="AzureBackupRule",
                backup_parameters=backup.AzureBackupParamsArgs(
                    object_type="AzureBackupParams", backup_type="Incremental"
                ),
                data_store=snapshots,
                trigger=schedule,
            ),
            *(retention_rule(tag, days, snapshots) for tag, days in days_by_tag.items()),
        ],
    )


def retention_rule(tag: str, days: int, store: backup.DataStoreInfoBaseArgs) -> backup.AzureRetentionRuleArgs:
    lifecycle = backup.SourceLifeCycleArgs(
        delete_after=backup.AbsoluteDeleteOptionArgs(object_type="AbsoluteDeleteOption", duration=f"P{days}D"),
        source_data_store=store,
    )
    return backup.AzureRetentionRuleArgs(
        name=tag, object_type="AzureRetentionRule", is_default=tag == TAG, lifecycles=[lifecycle]
    )


def interval(hours: int) -> str:
    """Return the interval as an ISO 8601 duration. Azure Backup expects `P1D` for 24 hours."""
    return "P1D" if hours == 24 else f"PT{hours}H"
