"""Every AWS stack of the repository keeps the promises of the design, as the program asks for it."""

import inspect
import json
from importlib import import_module
from ipaddress import ip_address, ip_network
from typing import Any

import pytest

from kube_ha.components.aws import policies
from kube_ha.node.agent.clouds import aws as agent
from kube_ha.settings.self_managed import NetworkPlugin
from tests.support.aws.stacks import HIGHLY_AVAILABLE, NAMES, built, documents, machine_documents, of, register
from tests.support.program.stacks import settings_of

UNTAGGABLE = {
    "autoscaling:LifecycleHook",
    "cloudwatch:Dashboard",
    "ec2:Route",
    "ec2:RouteTableAssociation",
    "ec2:SubnetCidrReservation",
    "iam:RolePolicy",
    "kms:Alias",
    "route53:Record",
    "s3:BucketLifecycleConfiguration",
    "s3:BucketMetric",
    "s3:BucketOwnershipControls",
    "s3:BucketPolicy",
    "s3:BucketPublicAccessBlock",
    "s3:BucketServerSideEncryptionConfiguration",
    "s3:BucketVersioning",
    "secretsmanager:SecretVersion",
}
"""What AWS knows no tags for. Everything else has the provider's default tags."""

WITH_EVERY_ROLE = "prod-aws"


def short(kind: str) -> str:
    """`aws:ec2/vpc:Vpc` → `ec2:Vpc`."""
    _, module, name = kind.split(":")
    return f"{module.split('/')[0]}:{name}"


def has_tags(kind: str) -> bool:
    """Whether the provider's type has tags."""
    module, name = short(kind).split(":")
    resource = getattr(import_module(f"pulumi_aws.{module}"), name)
    return "tags" in inspect.signature(resource._internal_init).parameters


def aws_resources(stack: str) -> list[Any]:
    return [found for found in built(stack) if found.type.startswith("aws:")]


@pytest.mark.parametrize("stack", NAMES)
def test_everything_that_can_carry_tags_carries_them(stack: str) -> None:
    (provider,) = (found for found in built(stack) if found.type == "pulumi:providers:aws")
    assert json.loads(provider.inputs["defaultTags"])["tags"] == {"kube-ha:cluster": stack}
    for found in aws_resources(stack):
        assert f"::{stack}::" in found.provider, f"{found.name} is not of the stack's own provider"
        assert has_tags(found.type) is (short(found.type) not in UNTAGGABLE), found.type


@pytest.mark.parametrize("stack", NAMES)
def test_machines_and_what_they_bring_carry_the_clusters_tag(stack: str) -> None:
    # A provider's default tags do not reach what a group launches.
    for group in of(stack, "autoscaling.Group").values():
        propagated = {tag["key"]: tag["value"] for tag in group.inputs["tags"] if tag["propagateAtLaunch"]}
        assert propagated["kube-ha:cluster"] == stack
    for template in of(stack, "ec2.LaunchTemplate").values():
        kinds = {tags["resourceType"]: tags["tags"]["kube-ha:cluster"] for tags in template.inputs["tagSpecifications"]}
        assert kinds == dict.fromkeys(("instance", "network-interface", "volume"), stack)


@pytest.mark.parametrize("stack", NAMES)
def test_every_member_has_a_group_of_one_a_volume_and_a_reserved_address_in_its_zone(stack: str) -> None:
    topology = settings_of(stack).topology
    for member in topology.members:
        volume = of(stack, "ebs.Volume")[member.name]
        group = of(stack, "autoscaling.Group")[f"{stack}-{member.name}"]
        machine = documents(stack)[f"{stack}-{member.name}"]
        assert volume.inputs["availabilityZone"] == machine["zone"] == member.zone
        assert [group.inputs[size] for size in ("minSize", "desiredCapacity", "maxSize")] == [1, 1, 1]
        assert group.inputs["vpcZoneIdentifiers"] == [f"{stack}-private-{member.zone}-id"]
        reserved = of(stack, "ec2.SubnetCidrReservation")[f"{stack}-members-{member.zone}"]
        assert ip_address(machine["address"]) in ip_network(reserved.inputs["cidrBlock"])
    assert len({machine.get("address") for machine in documents(stack).values()}) == len(documents(stack))


@pytest.mark.parametrize("stack", NAMES)
def test_groups_judge_machines_by_their_own_check_and_never_replace_two_by_themselves(stack: str) -> None:
    for group in of(stack, "autoscaling.Group").values():
        assert group.inputs["healthCheckType"] == "EC2"
        assert "instanceRefresh" not in group.inputs
        if group.inputs["maxSize"] == 1:
            assert group.inputs["instanceMaintenancePolicy"]["maxHealthyPercentage"] == 100


@pytest.mark.parametrize("stack", NAMES)
def test_every_group_lets_its_machines_leave_in_time(stack: str) -> None:
    from kube_ha.node.health import grace_period_seconds

    hooks = of(stack, "autoscaling.LifecycleHook").values()
    assert len(hooks) == len(of(stack, "autoscaling.Group"))
    for hook in hooks:
        assert hook.inputs["lifecycleTransition"] == "autoscaling:EC2_INSTANCE_TERMINATING"
        assert hook.inputs["defaultResult"] == "CONTINUE"
        assert grace_period_seconds("aws") < hook.inputs["heartbeatTimeout"] <= 180
        assert hook.retain_on_delete, "deleted before its group it would hold none of the machines that end with it"


@pytest.mark.parametrize("stack", NAMES)
def test_machines_know_which_members_there_are_before_any_group_changes(stack: str) -> None:
    """Else one would begin to replace itself while two others are ended."""
    for group in of(stack, "autoscaling.Group").values():
        assert any(urn.endswith("agent/size.json") for urn in group.dependencies)


@pytest.mark.parametrize("stack", NAMES)
def test_machines_ask_for_their_credentials_with_a_token_and_pods_cannot(stack: str) -> None:
    for template in of(stack, "ec2.LaunchTemplate").values():
        metadata = template.inputs["metadataOptions"]
        assert (metadata["httpTokens"], metadata["httpPutResponseHopLimit"]) == ("required", 1)
        assert "keyName" not in template.inputs
        assert template.inputs["monitoring"] == {"enabled": True}


def test_a_new_image_is_a_decision() -> None:
    stack = WITH_EVERY_ROLE
    settings = settings_of(stack)
    chosen = settings.model_copy(
        update={"machines": settings.machines.model_copy(update={"image": "ami-chosen", "master_type": None})}
    )
    images = {found.inputs["imageId"] for found in register(stack, chosen) if found.type.endswith(":LaunchTemplate")}
    assert images == {"ami-chosen"}
    assert {found.inputs["imageId"] for found in of(stack, "ec2.LaunchTemplate").values()} == {"ami-newest"}


@pytest.mark.parametrize("stack", NAMES)
def test_what_holds_data_is_encrypted_under_the_stacks_key(stack: str) -> None:
    (key,) = of(stack, "kms.Key").values()
    assert key.inputs["enableKeyRotation"] is True
    arn = key.inputs["arn"]
    for volume in of(stack, "ebs.Volume").values():
        assert (volume.inputs["encrypted"], volume.inputs["kmsKeyId"]) == (True, arn)
    for template in of(stack, "ec2.LaunchTemplate").values():
        (root,) = template.inputs["blockDeviceMappings"]
        assert (root["ebs"]["encrypted"], root["ebs"]["kmsKeyId"]) == ("true", arn)
    for secret in of(stack, "secretsmanager.Secret").values():
        assert secret.inputs["kmsKeyId"] == arn
    (bucket,) = of(stack, "s3.BucketServerSideEncryptionConfiguration").values()
    (rule,) = bucket.inputs["rules"]
    assert rule["applyServerSideEncryptionByDefault"] == {"sseAlgorithm": "aws:kms", "kmsMasterKeyId": arn}
    assert {found.inputs["kmsKeyId"] for found in of(stack, "cloudwatch.LogGroup").values()} == {arn}
    assert {found.inputs["kmsMasterKeyId"] for found in of(stack, "sns.Topic").values()} == {arn}


@pytest.mark.parametrize("stack", NAMES)
def test_what_holds_data_is_protected_and_outlives_a_production_stack(stack: str) -> None:
    kept = stack in HIGHLY_AVAILABLE
    for kind in ("kms.Key", "s3.Bucket"):
        assert [(found.protect, found.retain_on_delete) for found in of(stack, kind).values()] == [(True, kept)]
    assert all(volume.protect for volume in of(stack, "ebs.Volume").values())


@pytest.mark.parametrize("stack", NAMES)
def test_a_new_agent_can_take_the_place_of_the_old_one(stack: str) -> None:
    # A child of what is protected is protected too, unless it says otherwise.
    assert not any(uploaded.protect for uploaded in of(stack, "s3.BucketObjectv2").values())


@pytest.mark.parametrize("stack", NAMES)
def test_no_machine_is_reachable_from_outside(stack: str) -> None:
    for subnet in of(stack, "ec2.Subnet").values():
        assert subnet.inputs["mapPublicIpOnLaunch"] is False
    for balancer in of(stack, "lb.LoadBalancer").values():
        assert balancer.inputs["internal"] is True
        assert all("private" in subnet for subnet in balancer.inputs["subnets"])
    for name, rule in of(stack, "vpc.SecurityGroupIngressRule").items():
        open_to_all = rule.inputs.get("cidrIpv4") == "0.0.0.0/0"
        assert not open_to_all or rule.inputs["ipProtocol"] == "icmp", name
        assert rule.inputs.get("fromPort") != 22


@pytest.mark.parametrize("stack", HIGHLY_AVAILABLE)
def test_a_health_check_ends_before_the_next_begins(stack: str) -> None:
    (group,) = of(stack, "lb.TargetGroup").values()
    check = group.inputs["healthCheck"]
    assert 2 <= check["timeout"] < check["interval"], "AWS refuses any other"


@pytest.mark.parametrize("stack", NAMES)
def test_only_what_the_api_cannot_narrow_has_a_star_for_its_resource(stack: str) -> None:
    from kube_ha.components.aws.policies import READ_ONLY, SESSION_MANAGER

    for policy in of(stack, "iam.RolePolicy").values():
        for statement in json.loads(policy.inputs["policy"])["Statement"]:
            assert not any("*" in action for action in statement["Action"]), statement
            if statement["Resource"] == "*":
                narrow = {*READ_ONLY, *SESSION_MANAGER}
                assert set(statement["Action"]) <= narrow or "Condition" in statement, statement


def test_the_flow_logs_role_may_find_its_log_group() -> None:
    policy = json.loads(of("prod-aws", "iam.RolePolicy")["prod-aws-flow"].inputs["policy"])
    assert {"Effect": "Allow", "Action": ["logs:DescribeLogGroups"], "Resource": "*"} in policy["Statement"]


def test_a_master_of_critical_cannot_make_itself_a_member() -> None:
    def secrets(role: str) -> set[str]:
        policy = json.loads(of("prod-aws", "iam.RolePolicy")[f"prod-aws-{role}"].inputs["policy"])
        (arns,) = (s["Resource"] for s in policy["Statement"] if s["Action"] == ["secretsmanager:GetSecretValue"])
        return {arn.split("prod-aws-", 1)[1] for arn in arns}

    assert "etcd-peer-ca" not in secrets("master")
    assert secrets("member") == {"etcd-peer-ca", "etcd-client-ca"}


@pytest.mark.parametrize("stack", NAMES)
def test_names_lead_to_the_api_and_the_members(stack: str) -> None:
    records = of(stack, "route53.Record")
    topology = settings_of(stack).topology
    assert set(records) == {f"{stack}-api"} | {f"{stack}-{member.name}" for member in topology.members}
    for machine in documents(stack).values():
        assert f"api.{stack}.kube-ha.internal" in machine["kubernetes"]["certificate_names"]


@pytest.mark.parametrize("name", ["CLUSTER_TAG", "MACHINE_TAG", "PODS_TAG", "METRICS_NAMESPACE"])
def test_the_stack_and_its_agents_have_one_name_for_a_thing(name: str) -> None:
    assert getattr(policies, name) == getattr(agent, name)


@pytest.mark.parametrize("stack", NAMES)
def test_a_child_has_a_component_or_its_own_resource_as_parent(stack: str) -> None:
    for found in aws_resources(stack):
        assert found.parent, found.name
        assert "::pulumi:pulumi:Stack::" not in found.parent, found.name


@pytest.mark.parametrize("stack", NAMES)
def test_no_machine_boots_before_its_role_may_do_anything(stack: str) -> None:
    for profile in of(stack, "iam.InstanceProfile").values():
        assert any(":RolePolicy::" in urn for urn in profile.dependencies)


@pytest.mark.parametrize("stack", NAMES)
def test_no_machine_boots_before_what_it_fetches_and_its_way_out_are_there(stack: str) -> None:
    kinds = {
        *("SecretVersion", "BucketObjectv2", "SubnetCidrReservation", "Route", "RouteTableAssociation"),
        *("SecurityGroupIngressRule", "SecurityGroupEgressRule", "VpcEndpoint"),
    }
    needed = {found.name for found in aws_resources(stack) if found.type.rsplit(":", 1)[1] in kinds}
    for group in of(stack, "autoscaling.Group").values():
        assert needed <= {urn.rsplit("::", 1)[1] for urn in group.dependencies}


def test_where_the_user_brings_a_network_plugin_masters_make_no_routes_and_may_not() -> None:
    stack = WITH_EVERY_ROLE
    own = settings_of(stack).model_copy(update={"network_plugin": NetworkPlugin.NONE})
    registered = register(stack, own)
    assert not any(machine["kubernetes"]["pod_network"] for machine in machine_documents(registered).values())
    for policy in (found for found in registered if found.type == "aws:iam/rolePolicy:RolePolicy"):
        assert "Route" not in policy.inputs["policy"]


def test_aws_gives_out_no_address_before_those_of_members_are_reserved() -> None:
    endpoints = [
        one for one in of("prod-aws", "ec2.VpcEndpoint").values() if one.inputs["vpcEndpointType"] != "Gateway"
    ]
    for found in (*endpoints, *of("prod-aws", "lb.LoadBalancer").values()):
        assert sum(":SubnetCidrReservation::" in urn for urn in found.dependencies) == 3, found.name


def test_a_service_may_have_the_first_load_balancer_of_an_account() -> None:
    registered = register("dev-aws", settings_of("dev-aws", addOns={"loadBalancers": True}))
    (policy,) = (one for one in registered if one.type.endswith(":RolePolicy") and one.name == "dev-aws-master")
    allowed = {action for one in json.loads(policy.inputs["policy"])["Statement"] for action in one["Action"]}
    assert {"ec2:DescribeAccountAttributes", "ec2:DescribeInternetGateways", "iam:CreateServiceLinkedRole"} <= allowed


@pytest.mark.parametrize("stack", NAMES)
def test_delete_markers_go_with_the_last_version_that_they_hide(stack: str) -> None:
    (lifecycle,) = of(stack, "s3.BucketLifecycleConfiguration").values()
    rule, of_changes = lifecycle.inputs["rules"]
    assert of_changes["filter"]["prefix"].endswith("/changes/")
    assert of_changes["noncurrentVersionExpiration"] == {"noncurrentDays": 2}
    assert rule.get("expiration") == {"expiredObjectDeleteMarker": True}


def test_a_launch_that_auto_scaling_tries_again_does_not_end_an_up() -> None:
    stack = WITH_EVERY_ROLE
    registered = register(stack, settings_of(stack, workers=[{"name": "general"}]))
    groups = [one for one in registered if one.type == "aws:autoscaling/group:Group"]
    assert {one.inputs.get("ignoreFailedScalingActivities") for one in groups} == {True}
