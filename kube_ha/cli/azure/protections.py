"""Azure's own deletion protections, and the resources that outlive a stack."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from azure.core.exceptions import HttpResponseError

from kube_ha.cli.azure.session import Azure, explained, refusal
from kube_ha.cli.deletion import Resource
from kube_ha.cli.refused import RefusedError
from kube_ha.toolchain.progress import say

GROUP: Final = "azure-native:resources:ResourceGroup"
INSTANCE: Final = "azure-native:dataprotection:BackupInstance"
NODES: Final = "-nodes"
"""The suffix of AKS' own resource group, after the stack's name."""

LOCKS: Final = "/providers/Microsoft.Authorization/locks"
LOCKS_VERSION: Final = "2020-05-01"
BACKUP_VERSION: Final = "2025-07-01"


def lift(azure: Azure, resources: Sequence[Resource]) -> None:
    """Everything that a stack's own deletion would fail on. Raises `RefusedError`."""
    groups = {one["id"].lower() + end for one in resources if one["type"] == GROUP for end in ("", NODES)}
    with explained():
        for lock in azure.listed(LOCKS, LOCKS_VERSION):
            if "/".join(lock["id"].lower().split("/")[:5]) in groups:
                unlock(azure, lock)
        for resource in resources:
            if resource["type"] == INSTANCE:
                suspend(azure, resource["id"])


def unlock(azure: Azure, lock: dict[str, Any]) -> None:
    """Also on what outlives the stack: its roles go with the stack, and a lock keeps them."""
    identity, level = lock["id"], lock["properties"]["level"]
    try:
        azure.send("DELETE", identity, LOCKS_VERSION)
    except HttpResponseError as error:
        raise RefusedError(
            f"a lock ({level}) keeps the stack, and you may not lift it ({refusal(error)}): have somebody who may run"
            f" `az lock delete --ids {identity}`"
        ) from None
    say(f"lifted lock {identity} ({level})")


def suspend(azure: Azure, instance: str) -> None:
    """Backups of a cluster that is gone would fail every day. Those that there are stay as long as they were to."""
    try:
        azure.send("POST", f"{instance}/suspendBackups", BACKUP_VERSION)
    except HttpResponseError as error:
        say(f"backups go on, and will fail: {instance.rsplit('/', 1)[1]} ({refusal(error)})")


INSTANCE_GONE: Final = (
    "backups of the cluster: `az dataprotection backup-instance delete --yes --resource-group {group} --vault-name"
    " {vault} --backup-instance-name {name}`; their vault can go when they are over"
)
GROUP_GONE: Final = "resource group {name} and all that is in it: `az group delete --name {name}`"


def kept(region: str, resources: Sequence[Resource]) -> Iterator[str]:
    """The resources that outlive the stack, each with the command that removes it, in this order: all else
    that is kept is in these groups. A new stack of the same name collides with none of it, also not with a key vault
    that is deleted and cannot be purged: their names end differently each time.
    """
    staying = [one for one in resources if one.get("retainOnDelete")]
    for instance in (one["id"].split("/") for one in staying if one["type"] == INSTANCE):
        yield INSTANCE_GONE.format(group=instance[4], vault=instance[8], name=instance[10])
    for group in (one["id"].split("/") for one in staying if one["type"] == GROUP):
        yield GROUP_GONE.format(name=group[4])
