"""Mock AWS Backup resources: vaults, plans and selections."""

from typing import Any, Final

from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.plugins.aws.kind import Kind, Made, Request, by_id, names, pascal, pick

SERVICE: Final = "backup"


def make_vault(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    aws("kms", "describe_key", KeyId=inputs["kmsKeyArn"])
    response = aws(
        SERVICE,
        "create_backup_vault",
        BackupVaultName=inputs["name"],
        EncryptionKeyArn=inputs["kmsKeyArn"],
        BackupVaultTags=dict(request.tags),
    )
    return Made(inputs["name"], {"arn": response["BackupVaultArn"]})


def put_lock(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    aws(
        SERVICE,
        "put_backup_vault_lock_configuration",
        **pick(inputs, "backupVaultName minRetentionDays maxRetentionDays changeableForDays"),
    )
    return Made(inputs["backupVaultName"])


def rule(given: dict[str, Any]) -> dict[str, Any]:
    converted: dict[str, Any] = pascal(given)
    renamed = {
        "TargetBackupVaultName": converted.pop("TargetVaultName"),
        "ScheduleExpression": converted.pop("Schedule"),
        "StartWindowMinutes": converted.pop("StartWindow"),
        "CompletionWindowMinutes": converted.pop("CompletionWindow"),
    }
    lifecycle = {f"{name}Days": days for name, days in converted.pop("Lifecycle").items()}
    return {**converted, **renamed, "Lifecycle": lifecycle}


def make_plan(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    rules = [rule(backup_rule) for backup_rule in inputs["rules"]]
    for backup_rule in rules:
        aws(SERVICE, "describe_backup_vault", BackupVaultName=backup_rule["TargetBackupVaultName"])
    response = aws(
        SERVICE,
        "create_backup_plan",
        BackupPlan={"BackupPlanName": inputs["name"], "Rules": rules},
        BackupPlanTags=dict(request.tags),
    )
    return Made(response["BackupPlanId"], {"arn": response["BackupPlanArn"], "version": response["VersionId"]})


def check_selection(aws: Aws, request: Request) -> Made:
    inputs = request.inputs
    aws(SERVICE, "get_backup_plan", BackupPlanId=inputs["planId"])
    selection = {
        "SelectionName": inputs["name"],
        "IamRoleArn": inputs["iamRoleArn"],
        "Resources": inputs["resources"],
    }
    aws.check(SERVICE, "create_backup_selection", BackupPlanId=inputs["planId"], BackupSelection=selection)
    return Made(f"{inputs['planId']}-{inputs['name']}")


KINDS: Final = {
    "aws:backup/vault:Vault": Kind(
        inputs=names("name kmsKeyArn forceDestroy tags"),
        named="name",
        create=make_vault,
        find=by_id(SERVICE, "describe_backup_vault", "BackupVaultName"),
        delete=by_id(SERVICE, "delete_backup_vault", "BackupVaultName"),
    ),
    "aws:backup/vaultLockConfiguration:VaultLockConfiguration": Kind(
        inputs=names("backupVaultName minRetentionDays maxRetentionDays changeableForDays"),
        create=put_lock,
        delete=by_id(SERVICE, "delete_backup_vault_lock_configuration", "BackupVaultName"),
    ),
    "aws:backup/plan:Plan": Kind(
        inputs=names("name rules tags"),
        named="name",
        create=make_plan,
        find=by_id(SERVICE, "get_backup_plan", "BackupPlanId"),
        delete=by_id(SERVICE, "delete_backup_plan", "BackupPlanId"),
    ),
    "aws:backup/selection:Selection": Kind(
        inputs=names("name planId iamRoleArn resources"), named="name", create=check_selection, emulated=False
    ),
}
