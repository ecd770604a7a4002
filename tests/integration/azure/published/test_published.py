"""What Azure would refuse of any stack is refused here first, on one line each."""

from collections.abc import Sequence
from dataclasses import replace
from functools import cache
from typing import Any

import pytest

from tests.support.azure.published import limits
from tests.support.azure.published.variants import STACKS
from tests.support.azure.stacks import Asked, Azure, covered, register


def vault(days: int) -> dict[str, Any]:
    return {"securitySettings": {"softDeleteSettings": {"retentionDurationInDays": days}}}


@cache
def asked(stack: str) -> Sequence[Asked]:
    cloud = Azure()
    register(*STACKS[stack], cloud=cloud)
    return cloud.asked


@pytest.mark.parametrize("stack", STACKS)
def test_azures_own_models_take_every_property_of_every_resource(stack: str) -> None:
    wrong = []
    for one in asked(stack):
        kind = covered()[f"azure-native:{one.type}"]
        given = {**({kind.named: one.identity.rsplit("/", 1)[1]} if kind.named else {}), **one.inputs}
        wrong += [f"{one.type} {one.name}: {found.path}: {found.reason}" for found in kind.check(given)]
    assert not wrong


@pytest.mark.parametrize("stack", STACKS)
def test_stacks_are_within_what_azure_documents(stack: str) -> None:
    assert not list(limits.broken(asked(stack)))


@pytest.mark.parametrize(
    ("kind", "change", "said"),
    [
        ("storage:StorageAccount", {"tags": {"team/shop": "a"}}, "tag team/shop: a"),
        ("containerservice:AgentPool", {"agentPoolName": "zone-one"}, "pool zone-one: up to 12 small letters"),
        ("containerservice:AgentPool", {"scaleSetPriority": "Spot"}, "spot pools can't set max surge"),
        ("containerservice:AgentPool", {"enableAutoScaling": True}, "size by count; expected maxCount, minCount"),
        ("containerservice:ManagedCluster", {"dnsPrefix": "x" * 55}, "dnsPrefix xxx"),
        ("monitor:MetricAlert", {"windowSize": "PT2M"}, "windowSize PT2M: one of"),
        ("dataprotection:BackupVault", {"properties": vault(7)}, "soft delete for 7 days"),
    ],
)
def test_what_azure_documents_is_refused(kind: str, change: dict[str, Any], said: str) -> None:
    one = next(one for one in asked("prod-aks") if one.type == kind)
    (wrong, *_) = limits.broken([replace(one, inputs={**one.inputs, **change})])
    assert said in wrong
