"""Tests of the design rules that every self-managed AWS example stack must follow."""

import inspect
import json
from importlib import import_module
from ipaddress import ip_address, ip_network
from typing import Any

import pytest

from kube_ha.components.aws import policies
from kube_ha.node.clouds import aws as agent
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
"""Resource types that do not support tags. All other types get the provider's default tags."""

WITH_EVERY_ROLE = "prod-aws"


def short(kind: str) -> str:
    """Shorten a type token: `aws:ec2/vpc:Vpc` becomes `ec2:Vpc`."""
    _, module, name = kind.split(":")
    return f"{module.split('/')[0]}:{name}"


def has_tags(kind: str) -> bool:
    """Return whether a resource type supports tags."""
    module, name = short(kind).split(":")
    resource = getattr(import_module(f"pulumi_aws.{module}"), name)
    return "tags" in inspect.signature(resource._internal_init).parameters


def aws_resources(stack: str) -> list[Any]:
    return [found for found in built(stack) if found.type.startswith("aws:")]


@pytest.mark.parametrize("stack", NAMES)
def test_every_taggable_resource_gets_the_default_tags(stack: str) -> None:
    (provider,) = (found for found in built(stack) if found.type == "pulumi:providers:aws")
    assert json.loads(provider.inputs["defaultTags"])["tags"] == {"kube-ha:cluster": stack}
    for found in aws_resources(stack):
        assert f"::{stack}::" in found.provider, f"{found.name} does not use the stack's provider"
        assert has_tags(found.type) is (short(found.type) not in UNTAGGABLE), found.type


@pytest.mark.parametrize("stack", NAMES)
def test_instances_interfaces_and_volumes_have_the_cluster_tag(stack: str) -> None:
    # The provider's default tags do not apply to resources that an Auto Scaling group launches.
    for group in of(stack, "autoscaling.Group").values():
        propagated = {tag["key"]: tag["value"] for tag in group.inputs["tags"] if tag["propagateAtLaunch"]}
        assert propagated["kube-ha:cluster"] == stack
    for template in of(stack, "ec2.LaunchTemplate").values():
        kinds = {tags["resourceType"]: tags["tags"]["kube-ha:cluster"] for tags in template.inputs["tagSpecifications"]}
        assert kinds == dict.fromkeys(("instance", "network-interface", "volume"), stack)


@pytest.mark.parametrize("stack", NAMES)
def test_each_etcd_member_has_its_own_group_volume_and_reserved_address(stack: str) -> None:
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
def test_groups_use_ec2_health_checks_and_no_instance_refresh(stack: str) -> None:
    for group in of(stack, "autoscaling.Group").values():
        assert group.inputs["healthCheckType"] == "EC2"
        assert "instanceRefresh" not in group.inputs
        if group.inputs["maxSize"] == 1:
            assert group.inputs["instanceMaintenancePolicy"]["maxHealthyPercentage"] == 100


@pytest.mark.parametrize("stack", NAMES)
def test_termination_hook_of_every_group_outlasts_the_grace_period(stack: str) -> None:
    from kube_ha.node.base.timeouts import grace_period_seconds

    hooks = [hook for name, hook in of(stack, "autoscaling.LifecycleHook").items() if not name.endswith("-start")]
    assert len(hooks) == len(of(stack, "autoscaling.Group"))
    for hook in hooks:
        assert hook.inputs["lifecycleTransition"] == "autoscaling:EC2_INSTANCE_TERMINATING"
        assert hook.inputs["defaultResult"] == "CONTINUE"
        assert grace_period_seconds("aws") < hook.inputs["heartbeatTimeout"] <= 180
        assert hook.retain_on_delete, "the hook must still exist while its group is deleted"


@pytest.mark.parametrize("stack", NAMES)
def test_instance_without_an_agent_is_abandoned_in_new_and_in_existing_groups(stack: str) -> None:
    for name, group in of(stack, "autoscaling.Group").items():
        (initial,) = group.inputs["initialLifecycleHooks"]
        assert initial["defaultResult"] == "ABANDON"
        assert initial.items() <= of(stack, "autoscaling.LifecycleHook")[f"{name}-start"].inputs.items()
        assert "initialLifecycleHooks" in group.ignore_changes, "the provider would replace an existing group"


@pytest.mark.parametrize("stack", NAMES)
def test_cluster_size_is_uploaded_before_any_group_changes(stack: str) -> None:
    """Otherwise a machine could start to replace itself while two others are being terminated."""
    for group in of(stack, "autoscaling.Group").values():
        assert any(urn.endswith("agent/size.json") for urn in group.dependencies)


@pytest.mark.parametrize("stack", NAMES)
def test_instances_require_imdsv2_with_a_hop_limit_of_one(stack: str) -> None:
    for template in of(stack, "ec2.LaunchTemplate").values():
        metadata = template.inputs["metadataOptions"]
        assert (metadata["httpTokens"], metadata["httpPutResponseHopLimit"]) == ("required", 1)
        assert "keyName" not in template.inputs
        assert template.inputs["monitoring"] == {"enabled": True}


def test_configured_image_overrides_the_newest_image() -> None:
    stack = WITH_EVERY_ROLE
    settings = settings_of(stack)
    chosen = settings.model_copy(
        update={"machines": settings.machines.model_copy(update={"image": "ami-chosen", "master_type": None})}
    )
    images = {found.inputs["imageId"] for found in register(stack, chosen) if found.type.endswith(":LaunchTemplate")}
    assert images == {"ami-chosen"}
    assert {found.inputs["imageId"] for found in of(stack, "ec2.LaunchTemplate").values()} == {"ami-newest"}


@pytest.mark.parametrize("stack", NAMES)
def test_all_data_is_encrypted_with_the_stack_key(stack: str) -> None:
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
def test_data_is_protected_and_highly_available_stacks_retain_it(stack: str) -> None:
    kept = stack in HIGHLY_AVAILABLE
    for kind in ("kms.Key", "s3.Bucket"):
        assert [(found.protect, found.retain_on_delete) for found in of(stack, kind).values()] == [(True, kept)]
    assert all(volume.protect for volume in of(stack, "ebs.Volume").values())


@pytest.mark.parametrize("stack", NAMES)
def test_uploaded_objects_are_not_protected_so_they_can_be_replaced(stack: str) -> None:
    # A child of a protected resource inherits the protection unless it overrides it.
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
def test_health_check_timeout_is_shorter_than_its_interval(stack: str) -> None:
    (group,) = of(stack, "lb.TargetGroup").values()
    check = group.inputs["healthCheck"]
    assert 2 <= check["timeout"] < check["interval"], "AWS refuses other timeouts"


@pytest.mark.parametrize("stack", NAMES)
def test_wildcard_resources_are_used_only_where_iam_requires_them(stack: str) -> None:
    from kube_ha.components.aws.policies import READ_ONLY, SESSION_MANAGER

    for policy in of(stack, "iam.RolePolicy").values():
        for statement in json.loads(policy.inputs["policy"])["Statement"]:
            assert not any("*" in action for action in statement["Action"]), statement
            if statement["Resource"] == "*":
                narrow = {*READ_ONLY, *SESSION_MANAGER}
                assert set(statement["Action"]) <= narrow or "Condition" in statement, statement


def test_flow_log_role_can_describe_log_groups() -> None:
    policy = json.loads(of("prod-aws", "iam.RolePolicy")["prod-aws-flow"].inputs["policy"])
    assert {"Effect": "Allow", "Action": ["logs:DescribeLogGroups"], "Resource": "*"} in policy["Statement"]


def test_control_plane_node_cannot_read_the_peer_ca_of_external_etcd() -> None:
    def secrets(role: str) -> set[str]:
        policy = json.loads(of("prod-aws", "iam.RolePolicy")[f"prod-aws-{role}"].inputs["policy"])
        (arns,) = (s["Resource"] for s in policy["Statement"] if s["Action"] == ["secretsmanager:GetSecretValue"])
        return {arn.split("prod-aws-", 1)[1] for arn in arns}

    assert "etcd-peer-ca" not in secrets("master")
    assert secrets("member") == {"etcd-peer-ca", "etcd-client-ca"}


@pytest.mark.parametrize("stack", NAMES)
def test_api_and_etcd_members_have_dns_records(stack: str) -> None:
    records = of(stack, "route53.Record")
    topology = settings_of(stack).topology
    assert set(records) == {f"{stack}-api"} | {f"{stack}-{member.name}" for member in topology.members}
    for machine in documents(stack).values():
        assert f"api.{stack}.kube-ha.internal" in machine["kubernetes"]["certificate_names"]


@pytest.mark.parametrize("name", ["CLUSTER_TAG", "MACHINE_TAG", "PODS_TAG", "METRICS_NAMESPACE"])
def test_program_and_agent_use_the_same_tag_and_metric_names(name: str) -> None:
    assert getattr(policies, name) == getattr(agent, name)


@pytest.mark.parametrize("stack", NAMES)
def test_no_aws_resource_is_a_direct_child_of_the_stack(stack: str) -> None:
    for found in aws_resources(stack):
        assert found.parent, found.name
        assert "::pulumi:pulumi:Stack::" not in found.parent, found.name


@pytest.mark.parametrize("stack", NAMES)
def test_instance_profiles_depend_on_their_role_policy(stack: str) -> None:
    for profile in of(stack, "iam.InstanceProfile").values():
        assert any(":RolePolicy::" in urn for urn in profile.dependencies)


@pytest.mark.parametrize("stack", NAMES)
def test_groups_depend_on_secrets_artifacts_and_networking(stack: str) -> None:
    kinds = {
        *("SecretVersion", "BucketObjectv2", "SubnetCidrReservation", "Route", "RouteTableAssociation"),
        *("SecurityGroupIngressRule", "SecurityGroupEgressRule", "VpcEndpoint"),
    }
    needed = {found.name for found in aws_resources(stack) if found.type.rsplit(":", 1)[1] in kinds}
    for group in of(stack, "autoscaling.Group").values():
        assert needed <= {urn.rsplit("::", 1)[1] for urn in group.dependencies}


def test_custom_network_plugin_disables_pod_routes_and_their_permissions() -> None:
    stack = WITH_EVERY_ROLE
    own = settings_of(stack).model_copy(update={"network_plugin": NetworkPlugin.NONE})
    registered = register(stack, own)
    assert not any(machine["kubernetes"]["pod_network"] for machine in machine_documents(registered).values())
    for policy in (found for found in registered if found.type == "aws:iam/rolePolicy:RolePolicy"):
        assert "Route" not in policy.inputs["policy"]


def test_member_addresses_are_reserved_before_aws_assigns_addresses() -> None:
    endpoints = [
        item for item in of("prod-aws", "ec2.VpcEndpoint").values() if item.inputs["vpcEndpointType"] != "Gateway"
    ]
    for found in (*endpoints, *of("prod-aws", "lb.LoadBalancer").values()):
        assert sum(":SubnetCidrReservation::" in urn for urn in found.dependencies) == 3, found.name


def test_role_can_create_the_first_load_balancer_of_an_account() -> None:
    registered = register("dev-aws", settings_of("dev-aws", addOns={"loadBalancers": True}))
    (policy,) = (item for item in registered if item.type.endswith(":RolePolicy") and item.name == "dev-aws-master")
    allowed = {action for item in json.loads(policy.inputs["policy"])["Statement"] for action in item["Action"]}
    assert {"ec2:DescribeAddresses", "ec2:DescribeVpcs"} <= allowed
    assert {"ec2:DescribeAccountAttributes", "ec2:DescribeInternetGateways", "iam:CreateServiceLinkedRole"} <= allowed


@pytest.mark.parametrize("stack", NAMES)
def test_bucket_lifecycle_removes_expired_delete_markers(stack: str) -> None:
    (lifecycle,) = of(stack, "s3.BucketLifecycleConfiguration").values()
    rule, changes_rule, *_ = lifecycle.inputs["rules"]
    assert changes_rule["filter"]["prefix"].endswith("/changes/")
    assert changes_rule["noncurrentVersionExpiration"] == {"noncurrentDays": 2}
    assert rule.get("expiration") == {"expiredObjectDeleteMarker": True}


def test_groups_ignore_failed_launches_that_auto_scaling_retries() -> None:
    stack = WITH_EVERY_ROLE
    registered = register(stack, settings_of(stack, workers=[{"name": "general"}]))
    groups = [item for item in registered if item.type == "aws:autoscaling/group:Group"]
    assert {item.inputs.get("ignoreFailedScalingActivities") for item in groups} == {True}
