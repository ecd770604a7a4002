"""Tests that `kube-ha down` removes locks on Azure and lists the retained resources."""

from typing import Any

import pytest

from kube_ha.cli.clouds.azure import protections
from kube_ha.cli.clouds.azure.protections import GROUP, INSTANCE, LOCKS
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.azure.session import Azure
from tests.support.cli.azure.fixtures import SUBSCRIPTION, Subscription
from tests.support.cli.engines import resource

SUBSCRIPTION_PATH = f"/subscriptions/{SUBSCRIPTION}"
VAULT = f"{SUBSCRIPTION_PATH}/resourceGroups/prod-kept/providers/Microsoft.DataProtection/backupVaults/safe"


def azure_resource(kind: str, identity: str, *, kept: bool = False) -> dict[str, Any]:
    return {**resource(kind, "prod-aks"), "id": identity, "retainOnDelete": kept}


STACK = [
    azure_resource(GROUP, f"{SUBSCRIPTION_PATH}/resourceGroups/prod"),
    azure_resource(GROUP, f"{SUBSCRIPTION_PATH}/resourceGroups/prod-kept", kept=True),
    azure_resource(INSTANCE, f"{VAULT}/backupInstances/cluster", kept=True),
]


def lock(where: str, level: str = "CanNotDelete") -> dict[str, Any]:
    return {"id": f"{SUBSCRIPTION_PATH}{where}{LOCKS}/keep", "properties": {"level": level}}


def test_locks_of_the_stack_are_removed_and_backups_are_suspended(
    subscription: Subscription, azure: Azure, capsys: pytest.CaptureFixture[str]
) -> None:
    subscription.answers[LOCKS] = {
        "value": [
            lock("/resourcegroups/PROD"),
            lock("/resourceGroups/prod/providers/Microsoft.Network/virtualNetworks/prod"),
            lock("/resourceGroups/prod-nodes"),
            lock("/resourceGroups/production"),
            lock(""),
        ]
    }
    protections.disable(azure, STACK)
    assert subscription.changed == [
        ("DELETE", f"/resourcegroups/PROD{LOCKS}/keep"),
        ("DELETE", f"/resourceGroups/prod/providers/Microsoft.Network/virtualNetworks/prod{LOCKS}/keep"),
        ("DELETE", f"/resourceGroups/prod-nodes{LOCKS}/keep"),
        ("POST", f"{VAULT.removeprefix(SUBSCRIPTION_PATH)}/backupInstances/cluster/suspendBackups"),
    ]
    assert "removed lock" in capsys.readouterr().err


def test_lock_that_cannot_be_removed_stops_the_destroy(subscription: Subscription, azure: Azure) -> None:
    subscription.answers |= {LOCKS: {"value": [lock("/resourceGroups/prod")]}, f"/resourceGroups/prod{LOCKS}/keep": 403}
    with pytest.raises(
        RefusedError,
        match=r"AuthorizationFailed\)\. Ask an owner of the subscription to run `az lock delete --ids /sub",
    ):
        protections.disable(azure, STACK)


def test_missing_backup_instance_is_only_a_warning(
    subscription: Subscription, azure: Azure, capsys: pytest.CaptureFixture[str]
) -> None:
    subscription.answers |= {
        LOCKS: {"value": []},
        f"{VAULT.removeprefix(SUBSCRIPTION_PATH)}/backupInstances/cluster/suspendBackups": 404,
    }
    protections.disable(azure, STACK)
    assert "could not suspend the scheduled backups of cluster (NotFound)" in capsys.readouterr().err


def test_retained_resources_are_listed_with_delete_commands_in_order() -> None:
    backups, group = protections.describe_retained("westeurope", STACK)
    assert "--resource-group prod-kept --vault-name safe --backup-instance-name cluster`" in backups
    assert group == "resource group prod-kept: delete it and its contents with `az group delete --name prod-kept`"


def test_only_the_stack_s_own_groups_count_as_leftovers(azure, subscription):
    groups = [f"/subscriptions/{azure.subscription}/resourceGroups/{name}" for name in ("Copy-nodes", "other")]
    subscription.answers["/resourcegroups"] = {"value": [{"id": group} for group in groups]}
    created = [{"type": protections.GROUP, "id": groups[0].removesuffix("-nodes").lower()}]
    assert protections.existing_groups(azure, created) == groups[:1]
