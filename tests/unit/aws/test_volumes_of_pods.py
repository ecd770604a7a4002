"""What a control plane node may do with volumes: those that the EBS CSI driver made for this cluster, and no others."""

import json
from typing import Any

import pytest

from kube_ha.components.aws.policies import VOLUME_TAG
from tests.support.aws.stacks import of

STACK = "small-aws"
OWN = {f"aws:ResourceTag/{VOLUME_TAG}": STACK}
CHANGES = ("ec2:DeleteVolume", "ec2:DetachVolume", "ec2:ModifyVolume")


def statements(stack: str = STACK, role: str = "master") -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = json.loads(of(stack, "iam.RolePolicy")[f"{stack}-{role}"].inputs["policy"])[
        "Statement"
    ]
    return found


def may(action: str, kind: str, keys: dict[str, str]) -> bool:
    """Whether AWS lets the role do this with a thing of this kind and these condition keys."""

    def holds(statement: dict[str, Any]) -> bool:
        resources = statement["Resource"]
        named = [resources] if isinstance(resources, str) else resources
        asked = statement.get("Condition", {}).get("StringEquals", {})
        return (
            action in statement["Action"]
            and any(one == "*" or f":{kind}/" in one for one in named)
            and all(keys.get(key) == value for key, value in asked.items())
        )

    return any(map(holds, statements()))


def test_volumes_are_made_in_the_clusters_name_alone() -> None:
    assert may("ec2:CreateVolume", "volume", {f"aws:RequestTag/{VOLUME_TAG}": STACK})
    assert not may("ec2:CreateVolume", "volume", {f"aws:RequestTag/{VOLUME_TAG}": "another"})
    assert not may("ec2:CreateVolume", "volume", {})
    assert may("ec2:CreateTags", "volume", {"ec2:CreateAction": "CreateVolume"})
    assert not may("ec2:CreateTags", "volume", OWN), "whoever tags what is there makes it theirs"


@pytest.mark.parametrize("action", CHANGES)
def test_volumes_of_members_and_of_others_are_out_of_reach(action: str) -> None:
    assert may(action, "volume", OWN)
    assert not may(action, "volume", {"aws:ResourceTag/kube-ha:cluster": STACK}), "a member's"
    assert not may(action, "volume", {f"aws:ResourceTag/{VOLUME_TAG}": "another"})


@pytest.mark.parametrize("action", ["ec2:AttachVolume", "ec2:DetachVolume"])
def test_they_are_attached_to_machines_of_the_cluster(action: str) -> None:
    assert may(action, "instance", {"aws:ResourceTag/kube-ha:cluster": STACK})
    assert not may(action, "instance", {"aws:ResourceTag/kube-ha:cluster": "another"})


def test_machines_that_are_members_alone_make_none() -> None:
    actions = {action for statement in statements("prod-aws", "member") for action in statement["Action"]}
    assert not actions & {"ec2:CreateVolume", *CHANGES}
