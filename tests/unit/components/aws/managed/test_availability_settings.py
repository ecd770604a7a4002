"""Tests of the rules that every EKS stack follows, and of its settings. The stored previews have the exact values."""

from typing import Any

import pulumi
import pytest
import yaml

from kube_ha.components.aws.managed.availability_settings import ALWAYS_ENABLED
from kube_ha.settings.managed import FailoverSettings
from tests.support.aws.stacks import Aws, built, of, register
from tests.support.program.recorder import Registration, only
from tests.support.program.stacks import settings_of
from tests.unit.components.aws.test_machine_types import aws_without

NAMES = ("dev-eks", "small-eks", "prod-eks")
HIGHLY_AVAILABLE = ("small-eks", "prod-eks")

FAILOVER = {
    "zoneId": "Z08ABC",
    "name": "shop.example.com",
    "role": "primary",
    "target": "shop.elb.eu-west-1.amazonaws.com",
}
PUBLIC = {**FAILOVER, "healthPath": "/healthz"}
PRIVATE = {
    **FAILOVER,
    "role": "secondary",
    "watched": {
        "loadBalancer": "net/shop/50dc6c495c0c9188",
        "targetGroup": "targetgroup/shop/73e2d6bc24d8a067",
    },
}


def cluster(stack: str) -> Registration:
    return only(built(stack), "Cluster")


@pytest.mark.parametrize("stack", NAMES)
def test_log_group_has_the_eks_name_and_is_created_before_the_cluster(stack: str) -> None:
    assert of(stack, "cloudwatch.LogGroup")[f"{stack}-control-plane"].inputs["name"] == f"/aws/eks/{stack}/cluster"
    assert any("-control-plane" in urn for urn in cluster(stack).dependencies), "EKS would make the group itself"


@pytest.mark.parametrize("stack", NAMES)
def test_control_plane_and_nodes_use_the_zones_of_the_scenario(stack: str) -> None:
    subnets = [f"{stack}-private-{zone}-id" for zone in settings_of(stack).topology.zones]
    assert len(subnets) == (2 if stack == "dev-eks" else 3)
    assert cluster(stack).inputs["vpcConfig"]["subnetIds"] == subnets
    assert only(built(stack), "NodeGroup").inputs["subnetIds"] == subnets


def test_node_type_and_count_follow_the_settings() -> None:
    settings = settings_of("small-eks", nodes={"type": "m7g.xlarge", "perZone": 2})
    nodes = only(register("small-eks", settings, aws=Aws(architecture="arm64")), "NodeGroup").inputs
    assert nodes["scalingConfig"]["desiredSize"] == 6
    assert (nodes["instanceTypes"], nodes["amiType"]) == (["m7g.xlarge"], "AL2023_ARM_64_STANDARD")


def test_node_type_with_too_little_memory_is_refused() -> None:
    with pytest.raises(pulumi.RunError, match=r"kube-ha:nodes.type: \S+ has 1024 MiB of memory, but a node needs 4096"):
        register("small-eks", settings_of("small-eks"), aws=Aws(memory_mib=1024))


def test_default_node_type_is_the_first_offered_in_all_zones_and_is_kept() -> None:
    aws = aws_without(("m7a.large", "eu-west-1c"))
    nodes = only(register("small-eks", settings_of("small-eks"), aws=aws), "NodeGroup")
    assert (nodes.inputs["instanceTypes"], nodes.ignore_changes) == (["m7i.large"], ("instanceTypes", "amiType"))
    with pytest.raises(
        pulumi.RunError, match=r"kube-ha:nodes.type: eu-west-1c does not offer m7a.large\. Set an instance type"
    ):
        register("small-eks", settings_of("small-eks", nodes={"type": "m7a.large"}), aws=aws)


@pytest.mark.parametrize("stack", NAMES)
def test_nodes_are_reachable_through_session_manager(stack: str) -> None:
    (template,) = of(stack, "ec2.LaunchTemplate").values()
    tags = {item["resourceType"]: item["tags"] for item in template.inputs["tagSpecifications"]}
    assert tags["instance"]["kube-ha:cluster"] == stack, "`make connect` finds nodes by this tag"
    attached = {item.inputs["policyArn"] for item in of(stack, "iam.RolePolicyAttachment").values()}
    assert "arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore" in attached


@pytest.mark.parametrize("stack", NAMES)
def test_secrets_logs_backups_and_alarms_use_the_stack_key(stack: str) -> None:
    (key,) = of(stack, "kms.Key").values()
    arn = key.inputs["arn"]
    assert key.protect
    assert cluster(stack).inputs["encryptionConfig"]["provider"]["keyArn"] == arn
    assert {found.inputs["kmsKeyId"] for found in of(stack, "cloudwatch.LogGroup").values()} == {arn}
    assert {found.inputs["kmsKeyArn"] for found in of(stack, "backup.Vault").values()} == {arn}
    assert {found.inputs["kmsMasterKeyId"] for found in of(stack, "sns.Topic").values()} == {arn}


@pytest.mark.parametrize("stack", NAMES)
def test_nothing_is_public(stack: str) -> None:
    for subnet in of(stack, "ec2.Subnet").values():
        assert subnet.inputs["mapPublicIpOnLaunch"] is False
    for rule in of(stack, "vpc.SecurityGroupIngressRule").values():
        assert rule.inputs["cidrIpv4"] == "10.77.0.0/16"
    assert "publicAccessCidrs" not in cluster(stack).inputs["vpcConfig"]


def test_public_endpoint_allows_only_the_configured_ranges() -> None:
    load_balancer = {"public": True, "cidrs": ["9.9.9.0/24"]}
    found = register("small-eks", settings_of("small-eks", loadBalancer=load_balancer))
    config = only(found, "Cluster").inputs["vpcConfig"]
    assert (config["endpointPublicAccess"], config["publicAccessCidrs"]) == (True, ["9.9.9.0/24"])
    assert config["endpointPrivateAccess"] is True


def test_private_endpoint_allows_the_configured_client_ranges() -> None:
    found = register("small-eks", settings_of("small-eks", loadBalancer={"cidrs": ["10.1.0.0/16"]}))
    rules = [item.inputs for item in found if item.type.endswith(":SecurityGroupIngressRule")]
    assert {rule["cidrIpv4"] for rule in rules} == {"10.77.0.0/16", "10.1.0.0/16"}
    assert {(rule["fromPort"], rule["toPort"]) for rule in rules} == {(443, 443)}
    assert only(found, "Cluster").inputs["vpcConfig"]["endpointPublicAccess"] is False


@pytest.mark.parametrize("stack", NAMES)
def test_highly_available_stacks_have_vpc_endpoints_for_node_traffic(stack: str) -> None:
    endpoints = of(stack, "ec2.VpcEndpoint").values()
    called = {found.inputs["serviceName"].removeprefix("com.amazonaws.eu-west-1.") for found in endpoints}
    required = {"ecr.api", "ecr.dkr", "s3", "sts", "ec2", "eks", "eks-auth", "logs", "ssm"}
    required |= {"elasticloadbalancing", "autoscaling"}
    assert called == {"s3"} if stack == "dev-eks" else called >= required


@pytest.mark.parametrize("stack", NAMES)
def test_add_ons_are_ordered_before_or_after_the_node_group(stack: str) -> None:
    add_ons = of(stack, "eks.Addon")
    nodes = only(built(stack), "NodeGroup")
    before = {"vpc-cni", "kube-proxy", "eks-pod-identity-agent", "eks-node-monitoring-agent"}
    after = {"coredns", "metrics-server", "aws-ebs-csi-driver"}
    after |= {"amazon-cloudwatch-observability"} if stack in HIGHLY_AVAILABLE else set()
    assert {add_on.inputs["addonName"] for add_on in add_ons.values()} == before | after
    for add_on in add_ons.values():
        waits = any(urn.endswith(f"::{nodes.name}") for urn in add_on.dependencies)
        assert waits is (add_on.inputs["addonName"] in after), add_on.name
    awaited = {urn.rsplit("::", 1)[1].removeprefix(f"{stack}-") for urn in nodes.dependencies}
    assert before <= awaited
    egress_routes = {f"private-{zone}" for zone in settings_of(stack).topology.zones}
    routes = {urn.rsplit("::", 1)[1].removeprefix(f"{stack}-") for urn in nodes.dependencies if ":Route::" in urn}
    assert egress_routes <= routes, "a node without an egress route cannot join"


@pytest.mark.parametrize("stack", NAMES)
def test_every_alarm_notifies_the_stack_topic(stack: str) -> None:
    (topic,) = of(stack, "sns.Topic").values()
    actions = {tuple(alarm.inputs["alarmActions"]) for alarm in of(stack, "cloudwatch.MetricAlarm").values()}
    assert actions == {(topic.inputs["arn"],)}


def test_kubeconfig_uses_the_deployer_profile_and_role() -> None:
    from kube_ha.components.aws.managed.control_plane import aws_cli_kubeconfig

    def user(**provider_config: Any) -> dict[str, Any]:
        written = aws_cli_kubeconfig("dev-eks", "eu-west-1", "https://1.eks.amazonaws.com", "Q0E=", provider_config)
        found: dict[str, Any] = yaml.safe_load(written)["users"][0]["user"]["exec"]
        return found

    assert user()["args"][:4] == ["eks", "get-token", "--cluster-name", "dev-eks"]
    assert (user()["env"], "--role-arn" in user()["args"]) == (None, False)
    deploying = user(profile="deploy", assume_roles=[{"roleArn": "arn:first"}, {"roleArn": "arn:last"}])
    assert deploying["args"][-4:] == ["--role-arn", "arn:last", "--profile", "deploy"]


def test_only_configured_administrators_get_access_entries() -> None:
    assert not of("prod-eks", "eks.AccessEntry")
    principal = "arn:aws:iam::123456789012:role/admin"
    found = register("prod-eks", settings_of("prod-eks", administrators=[principal]))
    assert only(found, "AccessEntry").inputs["principalArn"] == principal
    association = only(found, "AccessPolicyAssociation").inputs
    assert association["policyArn"] == "arn:aws:eks::aws:cluster-access-policy/AmazonEKSClusterAdminPolicy"
    assert association["accessScope"] == {"type": "cluster"}


def test_administrator_that_is_not_an_iam_arn_is_refused() -> None:
    with pytest.raises(
        pulumi.RunError,
        match=r"kube-ha:administrators: invalid value 'ops@example.com'. EKS expects the ARN of an IAM role",
    ):
        register("prod-eks", settings_of("prod-eks", administrators=["ops@example.com"]))


def test_version_is_set_only_when_configured() -> None:
    """Node groups need the version too, because EKS leaves them at their initial version."""
    named = register("prod-eks", settings_of("prod-eks", kubernetesVersion="1.36", workers=[{"name": "general"}]))
    for found, version in ((built("prod-eks"), None), (named, "1.36")):
        node_versions = [item.inputs.get("version") for item in found if item.type.endswith("nodeGroup:NodeGroup")]
        assert {only(found, "Cluster").inputs.get("version"), *node_versions} == {version}
        assert node_versions


def test_add_on_versions_follow_the_configured_kubernetes_version() -> None:
    """EKS does not upgrade add-ons by itself, and eventually refuses to upgrade the cluster."""
    named = register("prod-eks", settings_of("prod-eks", kubernetesVersion="1.36"))
    add_ons = [item.inputs for item in named if item.type.endswith("addon:Addon")]
    assert len(add_ons) == len(of("prod-eks", "eks.Addon"))
    assert all(item.get("addonVersion") == f"{item['addonName']} for 1.36" for item in add_ons)
    assert not any("addonVersion" in item.inputs for item in of("prod-eks", "eks.Addon").values())


@pytest.mark.parametrize(("failover", "seconds"), [(PUBLIC, 60), (PRIVATE, 90)])
def test_dns_failover_takes_the_declared_time(failover: Any, seconds: int) -> None:
    found = register("small-eks", settings_of("small-eks", dns={"failover": failover}))
    record = only(found, "Record").inputs
    assert record["failoverRoutingPolicies"] == [{"type": failover["role"].upper()}]
    assert (record["name"], record["records"]) == ("shop.example.com", ["shop.elb.eu-west-1.amazonaws.com"])
    check = only(found, "HealthCheck").inputs
    if "healthPath" in failover:
        assert (check["type"], check["resourcePath"]) == ("HTTPS", "/healthz")
        detection_seconds = check["requestInterval"] * check["failureThreshold"]
    else:
        assert (check["type"], check["insufficientDataHealthStatus"]) == ("CLOUDWATCH_METRIC", "Unhealthy")
        (alarm,) = (item.inputs for item in found if item.name == "small-eks-failover" and "metricName" in item.inputs)
        assert alarm["dimensions"] == {
            "LoadBalancer": "net/shop/50dc6c495c0c9188",
            "TargetGroup": "targetgroup/shop/73e2d6bc24d8a067",
        }
        detection_seconds = alarm["period"] * alarm["evaluationPeriods"]
    (component,) = (item for item in found if item.type == "kube-ha:aws:DnsFailover")
    assert component.inputs["failoverSeconds"] == detection_seconds + record["ttl"] == seconds


@pytest.mark.parametrize("failover", [PUBLIC, PRIVATE])
def test_documented_failover_times_match_the_computed_times(failover: Any) -> None:
    from kube_ha.components.aws.managed.dns_failover import failover_seconds

    seconds = failover_seconds(FailoverSettings.model_validate(failover))
    assert f"{seconds} s" in ALWAYS_ENABLED["DNS failover"].benefit
