"""Tests of worker groups in self-managed AWS stacks."""

import json

import pulumi
import pytest

from kube_ha.node.addons import ebs, network_policies
from kube_ha.node.workers import join_units, worker_drain, worker_files
from kube_ha.toolchain.machines.cloud_images import short_name
from tests.support.aws.stacks import Aws, register, user_data
from tests.support.aws.worker_groups import BATCH, GENERAL, group, named, registered, stack, template
from tests.support.program.recorder import Registration
from tests.support.program.stacks import settings_of
from tests.support.rendering.worker import described_by
from tests.unit.components.aws.test_machine_types import aws_without

__all__ = ["stack"]


def test_workers_have_their_own_role_security_group_and_imdsv2(
    stack: list[Registration],
) -> None:
    given = template(stack, "general").inputs
    assert given["iamInstanceProfile"] == {"arn": named(stack, "InstanceProfile", "worker").inputs["arn"]}
    assert given["vpcSecurityGroupIds"] == ["small-aws-workers-id"]
    metadata = given["metadataOptions"]
    assert (metadata["httpTokens"], metadata["httpPutResponseHopLimit"]) == ("required", 1)
    (root,) = given["blockDeviceMappings"]
    assert (root["ebs"]["encrypted"], root["ebs"]["kmsKeyId"]) == ("true", "arn:aws:aws:kms/key:Key:small-aws")


def test_workers_have_the_cluster_tag_and_user_tags_but_no_role_tag(stack: list[Registration]) -> None:
    launched = {item["resourceType"]: item["tags"] for item in template(stack, "general").inputs["tagSpecifications"]}
    assert launched.keys() == {"instance", "network-interface", "volume"}
    for tags in launched.values():
        assert {"kube-ha:cluster": "small-aws", "Cost Center": "42"}.items() <= tags.items()
        assert "kube-ha:role" not in tags, "drills and `make connect` would take it for a master or a member"
        assert "kubernetes.io/cluster/small-aws" not in tags, "this tag would cause needless replacements"


def test_group_has_a_fixed_size_or_an_autoscaler_range(stack: list[Registration]) -> None:
    sizes = {name: group(stack, name).inputs for name in ("general", "batch")}
    assert [sizes["general"][key] for key in ("minSize", "desiredCapacity", "maxSize")] == [3, 3, 3]
    assert [sizes["batch"].get(key) for key in ("minSize", "desiredCapacity", "maxSize")] == [0, None, 10]
    assert sizes["batch"]["suspendedProcesses"] == ["AZRebalance"]
    tags = {name: {tag["key"]: tag["value"] for tag in inputs["tags"]} for name, inputs in sizes.items()}
    begin = "k8s.io/cluster-autoscaler"
    assert {key: value for key, value in tags["batch"].items() if key.startswith(begin)} == {
        f"{begin}/enabled": "true",
        f"{begin}/small-aws": "owned",
        f"{begin}/node-template/label/kube-ha/worker-group": "batch",
        f"{begin}/node-template/taint/dedicated": "batch:NoSchedule",
    }
    assert not any(key.startswith(begin) for key in tags["general"])


def test_mixed_instances_policy_follows_the_type_and_spot_settings(stack: list[Registration]) -> None:
    given = group(stack, "batch").inputs
    assert given["vpcZoneIdentifiers"] == ["small-aws-private-eu-west-1a-id", "small-aws-private-eu-west-1b-id"]
    mixed = given["mixedInstancesPolicy"]
    assert [item["instanceType"] for item in mixed["launchTemplate"]["overrides"]] == BATCH["types"]
    assert mixed["instancesDistribution"]["onDemandPercentageAboveBaseCapacity"] == 0
    assert given["capacityRebalance"] is True


def test_instance_refresh_launches_before_it_terminates(stack: list[Registration]) -> None:
    given = group(stack, "general").inputs
    for bounds in (given["instanceRefresh"]["preferences"], given["instanceMaintenancePolicy"]):
        assert (bounds["minHealthyPercentage"], bounds["maxHealthyPercentage"]) == (100, 110)
    assert given["mixedInstancesPolicy"]["launchTemplate"]["launchTemplateSpecification"]["version"] == "1", (
        "$Latest would start no refresh"
    )


def test_termination_hook_outlasts_the_drain(stack: list[Registration]) -> None:
    hook = named(stack, "LifecycleHook", "workers-general-drain")
    name = group(stack, "general").inputs["name"]
    assert (hook.inputs["name"], hook.inputs["autoscalingGroupName"]) == (name, name)
    assert hook.inputs["heartbeatTimeout"] > worker_drain.NOTICE_SECONDS
    described = described_by(user_data(template(stack, "general")))
    assert described.lifecycle_hook == name, "the machine completes the hook of this name"


def test_launch_is_abandoned_if_the_node_does_not_become_ready(stack: list[Registration]) -> None:
    hook = named(stack, "LifecycleHook", "workers-general-ready")
    assert hook.inputs["autoscalingGroupName"] == group(stack, "general").inputs["name"]
    assert hook.inputs["lifecycleTransition"] == "autoscaling:EC2_INSTANCE_LAUNCHING"
    assert (hook.inputs["name"], hook.inputs["defaultResult"]) == (worker_drain.READY_HOOK, "ABANDON")
    assert not hook.retain_on_delete, "workers of an older release never complete it"


def test_provider_does_not_wait_for_the_capacity_of_a_group(stack: list[Registration]) -> None:
    assert group(stack, "batch").inputs.get("waitForCapacityTimeout") == "0"
    assert group(stack, "general").inputs.get("waitForCapacityTimeout") == "0"


def test_joining_worker_raises_no_alarm(stack: list[Registration]) -> None:
    metric = ("GroupInServiceInstances", {"AutoScalingGroupName": group(stack, "general").inputs["name"]})
    (alarm,) = (
        item.inputs for item in stack if (item.inputs.get("metricName"), item.inputs.get("dimensions")) == metric
    )
    hook = named(stack, "LifecycleHook", "workers-general-ready")
    assert alarm["period"] * alarm["evaluationPeriods"] >= hook.inputs["heartbeatTimeout"]


def test_worker_can_complete_lifecycle_hooks_of_worker_groups_only(stack: list[Registration]) -> None:
    *_, leaving = json.loads(named(stack, "RolePolicy", "worker").inputs["policy"])["Statement"]
    assert leaving["Action"] == ["autoscaling:CompleteLifecycleAction"]
    wanted = {
        key.removeprefix("autoscaling:ResourceTag/"): value
        for key, value in leaving["Condition"]["StringEquals"].items()
    }
    for found in (item for item in stack if item.type == "aws:autoscaling/group:Group"):
        tags = {tag["key"]: tag["value"] for tag in found.inputs["tags"]}
        assert (wanted.items() <= tags.items()) is ("-workers-" in found.name), found.name


def test_worker_imports_add_on_images_before_it_joins(stack: list[Registration]) -> None:
    described = described_by(user_data(template(stack, "general")))
    downloads = {file.key.rpartition("/")[2]: file.path for file in described.files}
    everywhere = [item["image"] for item in ebs.node_daemon_set()["spec"]["template"]["spec"]["containers"]]
    for name in ("pause", "kube-proxy", "coredns", *map(short_name, (*everywhere, network_policies.IMAGE))):
        assert downloads[f"image-{name}"] == f"{worker_files.IMAGES}/{name}.tar"
        assert f"{worker_files.IMPORT} {worker_files.IMAGES}/{name}.tar\n" in join_units.join_service(described)


def test_unoffered_type_is_skipped_and_a_zone_without_types_is_refused() -> None:
    without = aws_without(*((BATCH["types"][0], f"eu-west-1{zone}") for zone in "abc"))
    overrides = group(registered(BATCH, aws=without), "batch").inputs["mixedInstancesPolicy"]["launchTemplate"]
    assert overrides["overrides"] == [{"instanceType": "m7a.2xlarge"}]
    without = aws_without(*((kind, "eu-west-1b") for kind in BATCH["types"]))
    message = (
        r"kube-ha:workers\[1\]\.types: eu-west-1b does not offer m7i\.2xlarge or m7a\.2xlarge\. Add an instance type"
    )
    with pytest.raises(pulumi.RunError, match=message):
        registered(GENERAL, BATCH, aws=without)


def test_worker_architecture_must_match_the_control_plane() -> None:
    aws = Aws()
    kind = "aws:ec2/getInstanceType:getInstanceType"
    usual = aws.answers[kind]
    aws.answers[kind] = lambda asked: (
        {**usual, "supportedArchitectures": ["arm64"]} if asked["instanceType"] == "m7g.large" else usual
    )
    message = (
        r"kube-ha:workers\[0\]\.types: instance type m7g\.large has the CPU architecture arm64,"
        r" but the control plane is amd64"
    )
    with pytest.raises(pulumi.RunError, match=message):
        registered({"name": "a", "types": ["m7g.large"]}, aws=aws)


def test_service_load_balancers_can_discover_and_reach_workers() -> None:
    stack = registered(GENERAL, addOns={"loadBalancers": True})
    launched = {item["resourceType"]: item["tags"] for item in template(stack, "general").inputs["tagSpecifications"]}
    marked = {kind for kind, tags in launched.items() if tags.get("kubernetes.io/cluster/small-aws") == "owned"}
    assert marked == {"instance"}, "a volume with this tag would be mistaken for a pod's volume"
    for protocol in ("tcp", "udp"):
        rule = named(stack, "SecurityGroupIngressRule", f"workers-services-{protocol}").inputs
        assert (rule["ipProtocol"], rule["fromPort"], rule["toPort"]) == (protocol, 30000, 32767)


@pytest.mark.parametrize("preview", [True, False])
def test_user_data_over_the_ec2_limit_is_refused(preview):
    crowded = {"name": "crowded", "labels": {f"example.com/label-{number}": "x" * 60 for number in range(160)}}
    with pytest.raises(pulumi.RunError, match=r"group crowded is \d+ bytes over EC2's limit of 16 KiB.*`labels`"):
        register("small-aws", settings_of("small-aws", workers=[crowded]), preview=preview, aws=Unknown(preview))


class Unknown(Aws):
    """In a preview, these mocks know no outputs, as in the first preview of a stack."""

    def __init__(self, preview):
        super().__init__()
        self.preview = preview

    def new_resource(self, args):
        return (None, dict(args.inputs)) if self.preview else super().new_resource(args)
