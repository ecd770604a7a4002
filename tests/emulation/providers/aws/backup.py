"""Mock AWS Backup resources: vaults, plans and selections."""

from typing import Any, Final

from tests.emulation.providers.aws.connection import Aws
from tests.emulation.providers.aws.kind import Created, Kind, Request, by_id, name_set, pick, to_pascal_case

SERVICE: Final = "backup"


def create_vault(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    aws("kms", "describe_key", KeyId=inputs["kmsKeyArn"])
    response = aws(
        SERVICE,
        "create_backup_vault",
        BackupVaultName=inputs["name"],
        EncryptionKeyArn=inputs["kmsKeyArn"],
        BackupVaultTags=dict(request.tags),
    )
    return Created(inputs["name"], {"arn": response["BackupVaultArn"]})


def put_lock(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    aws(
        SERVICE,
        "put_backup_vault_lock_configuration",
        **pick(inputs, "backupVaultName minRetentionDays maxRetentionDays changeableForDays"),
    )
    return Created(inputs["backupVaultName"])


def to_api_rule(inputs: dict[str, Any]) -> dict[str, Any]:
    converted: dict[str, Any] = to_pascal_case(inputs)
    renamed = {
        "TargetBackupVaultName": converted.pop("TargetVaultName"),
        "ScheduleExpression": converted.pop("Schedule"),
        "StartWindowMinutes": converted.pop("StartWindow"),
        "CompletionWindowMinutes": converted.pop("CompletionWindow"),
    }
    lifecycle = {f"{name}Days": days for name, days in converted.pop("Lifecycle").items()}
    return {**converted, **renamed, "Lifecycle": lifecycle}


def create_plan(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    rules = [to_api_rule(backup_rule) for backup_rule in inputs["rules"]]
    for backup_rule in rules:
        aws(SERVICE, "describe_backup_vault", BackupVaultName=backup_rule["TargetBackupVaultName"])
    response = aws(
        SERVICE,
        "create_backup_plan",
        BackupPlan={"BackupPlanName": inputs["name"], "Rules": rules},
        BackupPlanTags=dict(request.tags),
    )
    return Created(response["BackupPlanId"], {"arn": response["BackupPlanArn"], "version": response["VersionId"]})


def check_selection(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    aws(SERVICE, "get_backup_plan", BackupPlanId=inputs["planId"])
    selection = {
        "SelectionName": inputs["name"],
        "IamRoleArn": inputs["iamRoleArn"],
        "Resources": inputs["resources"],
    }
    aws.check(SERVICE, "create_backup_selection", BackupPlanId=inputs["planId"], BackupSelection=selection)
    return Created(f"{inputs['planId']}-{inputs['name']}")


KINDS: Final = {
    "aws:backup/vault:Vault": Kind(
        inputs=name_set("name kmsKeyArn forceDestroy tags"),
        name_property="name",
        create=create_vault,
        find=by_id(SERVICE, "describe_backup_vault", "BackupVaultName"),
        delete=by_id(SERVICE, "delete_backup_vault", "BackupVaultName"),
    ),
    "aws:backup/vaultLockConfiguration:VaultLockConfiguration": Kind(
        inputs=name_set("backupVaultName minRetentionDays maxRetentionDays changeableForDays"),
        create=put_lock,
        delete=by_id(SERVICE, "delete_backup_vault_lock_configuration", "BackupVaultName"),
    ),
    "aws:backup/plan:Plan": Kind(
        inputs=name_set("name rules tags"),
        name_property="name",
        create=create_plan,
        find=by_id(SERVICE, "get_backup_plan", "BackupPlanId"),
        delete=by_id(SERVICE, "delete_backup_plan", "BackupPlanId"),
    ),
    "aws:backup/selection:Selection": Kind(
        inputs=name_set("name planId iamRoleArn resources"),
        name_property="name",
        create=check_selection,
        emulated=False,
    ),
}
