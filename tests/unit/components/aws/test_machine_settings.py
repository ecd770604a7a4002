"""Tests of the settings for the machines' disks, security groups and IAM roles."""

import json
from typing import Any

import pytest

from kube_ha.components.aws import needs
from kube_ha.components.inputs import PLACEHOLDERS
from kube_ha.settings.stack import SettingsError
from kube_ha.settings.state import immutable, saved_settings
from tests.support import control_planes
from tests.support.aws.stacks import ACCOUNT, built, register
from tests.support.program.recorder import inputs_of
from tests.support.program.stacks import settings_of

A, B, C = (f"arn:aws:iam::{ACCOUNT}:policy/team/{name}" for name in "abc")
GROUP = "sg-0123456789abcdef0"


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"etcd": {"quotaGb": 16, "diskGb": 19}}, "Set `diskGb` to at least 20"),
        ({"etcd": {"diskGb": 20, "quotaGb": 20}}, "Set `diskGb` to at least 25"),
        ({"machines": {"permissionsBoundary": "team"}}, "permissionsBoundary.*ARN of an IAM policy"),
        ({"machines": {"workerPolicyArns": [A.replace("policy/", "role/")]}}, "ARN of an IAM policy"),
        ({"machines": {"workerPolicyArns": [A, A]}}, "more than once"),
        ({"workers": [{"name": "a", "securityGroupIds": ["default"]}]}, "not a security group ID"),
        ({"workers": [{"name": "a", "securityGroupIds": [GROUP, GROUP]}]}, "more than once"),
        ({"workers": [{"name": "a", "securityGroupIds": [f"{GROUP}{n}" for n in range(5)]}]}, "at most 4"),
    ],
)
def test_invalid_value_is_refused(changes: dict[str, Any], message: str) -> None:
    with pytest.raises(SettingsError, match=message):
        settings_of("dev-aws", **changes)


def test_preview_placeholders_are_accepted() -> None:
    def two(setting: str) -> list[str]:
        return [PLACEHOLDERS[setting].format(key=key) for key in range(2)]

    boundary = PLACEHOLDERS["machines.permissionsBoundary"]
    settings_of(
        "dev-aws",
        machines={"workerPolicyArns": two("machines.workerPolicyArns.*"), "permissionsBoundary": boundary},
        workers=[{"name": "a", "securityGroupIds": two("workers.*.securityGroupIds.*")}],
    )


@pytest.mark.parametrize(
    ("stack", "etcd", "size"),
    [
        ("dev-aws", {"quotaGb": 2}, {"size": 20}),
        ("dev-aws", {"quotaGb": 16}, {"size": 40}),
        ("dev-aws", {"diskGb": 50}, {"size": 50}),
        ("local-development", {"quotaGb": 16}, {"sizeMb": 20 * 1024}),
        ("local-development", {"diskGb": 12}, {"sizeMb": 12 * 1024}),
    ],
)
def test_etcd_volume_has_the_chosen_size_or_holds_the_quota(stack: str, etcd: Any, size: dict[str, int]) -> None:
    (volume,) = inputs_of(control_planes.register(stack, settings_of(stack, etcd=etcd)), "Volume").values()
    assert size.items() <= volume.items()


def test_larger_etcd_volume_changes_no_launch_template() -> None:
    before, after = (register("dev-aws", settings_of("dev-aws", etcd={"diskGb": size})) for size in (20, 50))
    assert inputs_of(before, "LaunchTemplate") == inputs_of(after, "LaunchTemplate")


@pytest.mark.parametrize(
    ("larger", "smaller", "sizes"),
    [({"diskGb": 30}, {}, (30, 20)), ({}, {"diskGb": 10}, (20, 10)), ({"quotaGb": 16}, {"quotaGb": 12}, (40, 30))],
)
def test_etcd_volume_can_grow_but_not_shrink(larger: Any, smaller: Any, sizes: tuple[int, int]) -> None:
    large, small = (
        immutable.settings_to_save(settings, settings.topology)
        for settings in (settings_of("dev-aws", etcd=larger), settings_of("dev-aws", etcd=smaller))
    )
    immutable.validate_changes(small, {})
    immutable.validate_changes(large, small)
    with pytest.raises(SettingsError, match=rf"etcd\.diskGb: .* from {sizes[0]} to {sizes[1]} GiB"):
        immutable.validate_changes(small, large)


def test_worker_group_gets_its_own_disk_and_security_groups() -> None:
    groups = [{"name": "plain"}, {"name": "large", "diskGb": 200, "securityGroupIds": [GROUP]}]
    settings = settings_of("dev-aws", workers=groups, etcd={"diskGb": 25})
    found = register("dev-aws", settings)
    plain, large = (inputs_of(found, "LaunchTemplate")[f"dev-aws-workers-{name}"] for name in ("plain", "large"))
    assert [template["blockDeviceMappings"][0]["ebs"]["volumeSize"] for template in (plain, large)] == [50, 200]
    assert large["vpcSecurityGroupIds"] == [*plain["vpcSecurityGroupIds"], GROUP]
    assert f"security-group/{GROUP}" in inputs_of(found, "RolePolicy")["dev-aws-master"]["policy"], "for pod routes"
    assert needs.requirements(settings).disk_gib == 30 + 25 + 50 + 200


def test_every_role_has_the_permissions_boundary() -> None:
    settings = settings_of("prod-aws", machines={"permissionsBoundary": A}, backups={"copyRegion": "us-east-2"})
    roles = inputs_of(register("prod-aws", settings), "Role")
    assert [role.get("permissionsBoundary") for role in roles.values()] == [A] * 5


def test_attached_policy_keeps_its_resource_when_the_list_changes(monkeypatch: pytest.MonkeyPatch) -> None:
    state: dict[str, Any] = {}
    monkeypatch.setattr(saved_settings, "read_state", lambda stack: state)

    def deploy(*arns: str) -> dict[str, str]:
        found = register("dev-aws", settings_of("dev-aws", machines={"workerPolicyArns": arns}))
        attachments = [item for item in found if item.type.endswith(":RolePolicyAttachment")]
        assert {item.inputs["role"] for item in attachments} == {"dev-aws-worker"}
        state.clear()
        state.update(
            {
                f"urn:pulumi:s::p::{item.type}::{item.name}": {"type": item.type, "outputs": item.inputs}
                for item in attachments
            }
        )
        return {item.inputs["policyArn"]: item.name for item in attachments}

    first = deploy(A, B)
    assert deploy(C, B, A) == {**first, C: "dev-aws-worker-policy-3"}
    assert deploy(B) == {B: first[B]}


@pytest.mark.parametrize(("role", "pulls"), [("master", True), ("worker", True), ("member", False)])
def test_kubelets_may_pull_from_the_registries_of_the_account(role: str, pulls: bool) -> None:
    statements = json.loads(inputs_of(built("prod-aws"), "RolePolicy")[f"prod-aws-{role}"]["policy"])["Statement"]
    allowed = {action: entry["Resource"] for entry in statements for action in entry["Action"] if "ecr:" in action}
    reads = ("ecr:BatchCheckLayerAvailability", "ecr:BatchGetImage", "ecr:GetDownloadUrlForLayer")
    expected = {"ecr:GetAuthorizationToken": "*", **dict.fromkeys(reads, f"arn:aws:ecr:*:{ACCOUNT}:repository/*")}
    assert allowed == (expected if pulls else {})
