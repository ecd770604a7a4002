"""Removes Azure deletion protections, and lists the resources that are kept after a stack is destroyed."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from azure.core.exceptions import HttpResponseError

from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import Resource
from kube_ha.operations.clouds.azure.session import Azure, error_code, explain_errors
from kube_ha.toolchain.progress import print_info

GROUP: Final = "azure-native:resources:ResourceGroup"
INSTANCE: Final = "azure-native:dataprotection:BackupInstance"
NODES: Final = "-nodes"
"""Name suffix of the AKS node resource group. The rest of the name is the name of the cluster's resource group."""

LOCKS: Final = "/providers/Microsoft.Authorization/locks"
LOCKS_VERSION: Final = "2020-05-01"
GROUPS_VERSION: Final = "2021-04-01"
BACKUP_VERSION: Final = "2025-07-01"


def group_ids(resources: Sequence[Resource]) -> set[str]:
    return {entry["id"].lower() + suffix for entry in resources if entry["type"] == GROUP for suffix in ("", NODES)}


def existing_groups(azure: Azure, resources: Sequence[Resource]) -> list[str]:
    """Return the IDs of the resource groups in `resources`, and of their node groups, that still exist."""
    groups = group_ids(resources)
    with explain_errors():
        return [
            group["id"] for group in azure.list_all("/resourcegroups", GROUPS_VERSION) if group["id"].lower() in groups
        ]


def disable(azure: Azure, resources: Sequence[Resource]) -> None:
    """Delete the stack's management locks and suspend its backups. Raise `RefusedError` on failure."""
    groups = group_ids(resources)
    with explain_errors():
        for lock in azure.list_all(LOCKS, LOCKS_VERSION):
            if "/".join(lock["id"].lower().split("/")[:5]) in groups:
                delete_lock(azure, lock)
        for resource in resources:
            if resource["type"] == INSTANCE:
                suspend_backups(azure, resource["id"])


def delete_lock(azure: Azure, lock: dict[str, Any]) -> None:
    """Delete an Azure management lock.

    This is needed even for a resource that is kept after the stack is destroyed. The lock would stop Pulumi from
    deleting the resource's role assignments.
    """
    lock_id, level = lock["id"], lock["properties"]["level"]
    try:
        azure.send("DELETE", lock_id, LOCKS_VERSION)
    except HttpResponseError as error:
        raise RefusedError(
            f"a management lock ({level}) blocks the deletion of the stack, and kube-ha could not remove the"
            f" lock ({error_code(error)}). Ask an owner of the subscription to run `az lock delete --ids"
            f" {lock_id}`"
        ) from None
    print_info(f"removed lock {lock_id} ({level})")


def suspend_backups(azure: Azure, instance: str) -> None:
    """Suspend the scheduled backups, which would fail every day once the cluster is deleted.

    Existing backups keep their retention period.
    """
    try:
        azure.send("POST", f"{instance}/suspendBackups", BACKUP_VERSION)
    except HttpResponseError as error:
        print_info(
            f"could not suspend the scheduled backups of {instance.rsplit('/', 1)[1]} ({error_code(error)})."
            " Suspend them in the Azure portal. Otherwise, every scheduled backup will fail once the cluster"
            " is deleted"
        )


DELETE_INSTANCE_HINT: Final = (
    "backups of the cluster: delete them with `az dataprotection backup-instance delete --yes"
    " --resource-group {group} --vault-name {vault} --backup-instance-name {name}`. The vault can be deleted"
    " after the backups have expired"
)
DELETE_GROUP_HINT: Final = "resource group {name}: delete it and its contents with `az group delete --name {name}`"


def describe_retained(region: str, resources: Sequence[Resource]) -> Iterator[str]:
    """Yield a delete command for each backup instance and resource group that is kept after `kube-ha down`.

    The user must run the commands in the order given. Deleting the resource groups also deletes all other kept
    resources.

    Kept resources and deleted key vaults do not conflict with a new stack, because their names have a random suffix.
    """
    retained = [entry for entry in resources if entry.get("retainOnDelete")]
    for instance in (entry["id"].split("/") for entry in retained if entry["type"] == INSTANCE):
        yield DELETE_INSTANCE_HINT.format(group=instance[4], vault=instance[8], name=instance[10])
    for group in (entry["id"].split("/") for entry in retained if entry["type"] == GROUP):
        yield DELETE_GROUP_HINT.format(name=group[4])
