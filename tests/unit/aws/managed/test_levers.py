"""The rules that every EKS stack follows, and what its settings change; the stored previews have the values."""

from typing import Any

import pulumi
import pytest
import yaml

from kube_ha.components.aws.managed.availability_settings import ALWAYS_ENABLED
from kube_ha.settings.managed import FailoverSettings
from tests.support.aws.stacks import Aws, built, of, register
from tests.support.program.recorder import Registration, only
from tests.support.program.stacks import settings_of
from tests.unit.aws.test_machine_types import aws_without

NAMES = ("dev-eks", "small-eks", "prod-eks")
LASTING = ("small-eks", "prod-eks")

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
def test_the_log_group_is_there_before_the_cluster_under_the_name_that_eks_uses(stack: str) -> None:
    assert of(stack, "cloudwatch.LogGroup")[f"{stack}-control-plane"].inputs["name"] == f"/aws/eks/{stack}/cluster"
    assert any("-control-plane" in urn for urn in cluster(stack).dependencies), "EKS would make the group itself"


@pytest.mark.parametrize("stack", NAMES)
def test_control_plane_and_nodes_have_the_zones_of_the_scenario(stack: str) -> None:
    subnets = [f"{stack}-private-{zone}-id" for zone in settings_of(stack).topology.zones]
    assert len(subnets) == (2 if stack == "dev-eks" else 3)
    assert cluster(stack).inputs["vpcConfig"]["subnetIds"] == subnets
    assert only(built(stack), "NodeGroup").inputs["subnetIds"] == subnets


def test_nodes_are_of_the_type_and_number_that_the_stack_says() -> None:
    settings = settings_of("small-eks", nodes={"type": "m7g.xlarge", "perZone": 2})
    nodes = only(register("small-eks", settings, aws=Aws(architecture="arm64")), "NodeGroup").inputs
    assert nodes["scalingConfig"]["desiredSize"] == 6
    assert (nodes["instanceTypes"], nodes["amiType"]) == (["m7g.xlarge"], "AL2023_ARM_64_STANDARD")


def test_a_node_with_too_little_memory_is_refused_before_anything_is_made() -> None:
    with pytest.raises(pulumi.RunError, match=r"kube-ha:nodes.type: \S+ has 1024 MiB of memory; a node needs 4096"):
        register("small-eks", settings_of("small-eks"), aws=Aws(memory_mib=1024))


def test_nodes_are_of_the_first_type_that_all_zones_have_and_stay_so() -> None:
    aws = aws_without(("m7a.large", "eu-west-1c"))
    nodes = only(register("small-eks", settings_of("small-eks"), aws=aws), "NodeGroup")
    assert (nodes.inputs["instanceTypes"], nodes.ignore_changes) == (["m7i.large"], ("instanceTypes",))
    with pytest.raises(pulumi.RunError, match=r"kube-ha:nodes.type: eu-west-1c does not offer m7a.large; set a type"):
        register("small-eks", settings_of("small-eks", nodes={"type": "m7a.large"}), aws=aws)


@pytest.mark.parametrize("stack", NAMES)
def test_session_manager_finds_a_way_in_through_the_nodes(stack: str) -> None:
    (template,) = of(stack, "ec2.LaunchTemplate").values()
    tags = {one["resourceType"]: one["tags"] for one in template.inputs["tagSpecifications"]}
    assert tags["instance"]["kube-ha:cluster"] == stack, "what `make connect` looks for"
    attached = {one.inputs["policyArn"] for one in of(stack, "iam.RolePolicyAttachment").values()}
    assert "arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore" in attached


@pytest.mark.parametrize("stack", NAMES)
def test_secrets_logs_backups_and_alarms_are_under_the_stacks_own_key(stack: str) -> None:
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


def test_a_public_endpoint_is_for_the_named_ranges_only() -> None:
    said = {"public": True, "cidrs": ["9.9.9.0/24"]}
    found = register("small-eks", settings_of("small-eks", loadBalancer=said))
    config = only(found, "Cluster").inputs["vpcConfig"]
    assert (config["endpointPublicAccess"], config["publicAccessCidrs"]) == (True, ["9.9.9.0/24"])
    assert config["endpointPrivateAccess"] is True


def test_clients_beside_the_network_reach_a_private_endpoint_too() -> None:
    found = register("small-eks", settings_of("small-eks", loadBalancer={"cidrs": ["10.1.0.0/16"]}))
    rules = [one.inputs for one in found if one.type.endswith(":SecurityGroupIngressRule")]
    assert {rule["cidrIpv4"] for rule in rules} == {"10.77.0.0/16", "10.1.0.0/16"}
    assert {(rule["fromPort"], rule["toPort"]) for rule in rules} == {(443, 443)}
    assert only(found, "Cluster").inputs["vpcConfig"]["endpointPublicAccess"] is False


@pytest.mark.parametrize("stack", NAMES)
def test_nothing_that_nodes_call_needs_the_internet_where_availability_is_the_point(stack: str) -> None:
    endpoints = of(stack, "ec2.VpcEndpoint").values()
    called = {found.inputs["serviceName"].removeprefix("com.amazonaws.eu-west-1.") for found in endpoints}
    asked = {"ecr.api", "ecr.dkr", "s3", "sts", "ec2", "eks", "eks-auth", "logs", "ssm"}
    asked |= {"elasticloadbalancing", "autoscaling"}
    assert called == {"s3"} if stack == "dev-eks" else called >= asked


@pytest.mark.parametrize("stack", NAMES)
def test_add_ons_come_before_or_after_the_nodes_that_they_need(stack: str) -> None:
    add_ons = of(stack, "eks.Addon")
    nodes = only(built(stack), "NodeGroup")
    before = {"vpc-cni", "kube-proxy", "eks-pod-identity-agent", "eks-node-monitoring-agent"}
    after = {"coredns", "metrics-server", "aws-ebs-csi-driver"}
    after |= {"amazon-cloudwatch-observability"} if stack in LASTING else set()
    assert {add_on.inputs["addonName"] for add_on in add_ons.values()} == before | after
    for add_on in add_ons.values():
        waits = any(urn.endswith(f"::{nodes.name}") for urn in add_on.dependencies)
        assert waits is (add_on.inputs["addonName"] in after), add_on.name
    awaited = {urn.rsplit("::", 1)[1].removeprefix(f"{stack}-") for urn in nodes.dependencies}
    assert before <= awaited
    ways_out = {f"private-{zone}" for zone in settings_of(stack).topology.zones}
    routes = {urn.rsplit("::", 1)[1].removeprefix(f"{stack}-") for urn in nodes.dependencies if ":Route::" in urn}
    assert ways_out <= routes, "a node without a way out does not join"


@pytest.mark.parametrize("stack", NAMES)
def test_somebody_hears_what_goes_wrong(stack: str) -> None:
    (topic,) = of(stack, "sns.Topic").values()
    told = {tuple(alarm.inputs["alarmActions"]) for alarm in of(stack, "cloudwatch.MetricAlarm").values()}
    assert told == {(topic.inputs["arn"],)}


def test_kubectl_is_whoever_made_the_cluster() -> None:
    from kube_ha.components.aws.managed.control_plane import aws_cli_kubeconfig

    def user(**said: Any) -> dict[str, Any]:
        written = aws_cli_kubeconfig("dev-eks", "eu-west-1", "https://1.eks.amazonaws.com", "Q0E=", said)
        found: dict[str, Any] = yaml.safe_load(written)["users"][0]["user"]["exec"]
        return found

    assert user()["args"][:4] == ["eks", "get-token", "--cluster-name", "dev-eks"]
    assert (user()["env"], "--role-arn" in user()["args"]) == (None, False)
    deploying = user(profile="deploy", assume_roles=[{"roleArn": "arn:first"}, {"roleArn": "arn:last"}])
    assert deploying["env"] == [{"name": "AWS_PROFILE", "value": "deploy"}]
    assert deploying["args"][-2:] == ["--role-arn", "arn:last"]


def test_administrators_are_named_and_nobody_else_is() -> None:
    assert not of("prod-eks", "eks.AccessEntry")
    who = "arn:aws:iam::123456789012:role/admin"
    found = register("prod-eks", settings_of("prod-eks", administrators=[who]))
    assert only(found, "AccessEntry").inputs["principalArn"] == who
    association = only(found, "AccessPolicyAssociation").inputs
    assert association["policyArn"] == "arn:aws:eks::aws:cluster-access-policy/AmazonEKSClusterAdminPolicy"
    assert association["accessScope"] == {"type": "cluster"}


def test_an_administrator_that_iam_does_not_know_is_refused() -> None:
    with pytest.raises(
        pulumi.RunError,
        match=r"kube-ha:administrators: invalid value 'ops@example.com'. EKS expects the ARN of an IAM role",
    ):
        register("prod-eks", settings_of("prod-eks", administrators=["ops@example.com"]))


def test_a_version_is_asked_for_only_when_it_is_named() -> None:
    """Of nodes too: EKS leaves them at the version that they were made with."""
    named = register("prod-eks", settings_of("prod-eks", kubernetesVersion="1.36", workers=[{"name": "general"}]))
    for found, version in ((built("prod-eks"), None), (named, "1.36")):
        of_nodes = [one.inputs.get("version") for one in found if one.type.endswith("nodeGroup:NodeGroup")]
        assert {only(found, "Cluster").inputs.get("version"), *of_nodes} == {version}
        assert of_nodes


def test_add_ons_follow_the_version_that_is_named() -> None:
    """EKS leaves them as they were made, and refuses an upgrade in the end."""
    named = register("prod-eks", settings_of("prod-eks", kubernetesVersion="1.36"))
    add_ons = [one.inputs for one in named if one.type.endswith("addon:Addon")]
    assert len(add_ons) == len(of("prod-eks", "eks.Addon"))
    assert all(one.get("addonVersion") == f"{one['addonName']} for 1.36" for one in add_ons)
    assert not any("addonVersion" in one.inputs for one in of("prod-eks", "eks.Addon").values())


@pytest.mark.parametrize(("failover", "seconds"), [(PUBLIC, 60), (PRIVATE, 90)])
def test_a_name_moves_to_the_other_cluster_in_the_time_that_is_declared(failover: Any, seconds: int) -> None:
    found = register("small-eks", settings_of("small-eks", dns={"failover": failover}))
    record = only(found, "Record").inputs
    assert record["failoverRoutingPolicies"] == [{"type": failover["role"].upper()}]
    assert (record["name"], record["records"]) == ("shop.example.com", ["shop.elb.eu-west-1.amazonaws.com"])
    check = only(found, "HealthCheck").inputs
    if "healthPath" in failover:
        assert (check["type"], check["resourcePath"]) == ("HTTPS", "/healthz")
        noticed = check["requestInterval"] * check["failureThreshold"]
    else:
        assert (check["type"], check["insufficientDataHealthStatus"]) == ("CLOUDWATCH_METRIC", "Unhealthy")
        (alarm,) = (one.inputs for one in found if one.name == "small-eks-failover" and "metricName" in one.inputs)
        assert alarm["dimensions"] == {
            "LoadBalancer": "net/shop/50dc6c495c0c9188",
            "TargetGroup": "targetgroup/shop/73e2d6bc24d8a067",
        }
        noticed = alarm["period"] * alarm["evaluationPeriods"]
    (component,) = (one for one in found if one.type == "kube-ha:aws:DnsFailover")
    assert component.inputs["failoverSeconds"] == noticed + record["ttl"] == seconds


@pytest.mark.parametrize("failover", [PUBLIC, PRIVATE])
def test_the_times_of_a_failover_that_are_written_down_are_those_that_are_computed(failover: Any) -> None:
    from kube_ha.components.aws.managed.dns_failover import failover_seconds

    seconds = failover_seconds(FailoverSettings.model_validate(failover))
    assert f"{seconds} s" in ALWAYS_ENABLED["DNS failover"].benefit
