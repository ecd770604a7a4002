"""Tests of how the emulator follows reports on running machines and on target health."""

import urllib.error
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from botocore.exceptions import ClientError

from kube_ha.offline.plugins.mock_provider import auto_name
from tests.emulation.providers.aws.kind import Request
from tests.emulation.providers.aws.kinds import KINDS
from tests.emulation.providers.failures import PartlyCreatedError
from tests.support.agent.processes import eventually
from tests.support.aws.emulator.fixtures import HOOK_SECONDS, Region

GROUP = KINDS["aws:autoscaling/group:Group"]


@pytest.fixture
def booted(region: Region) -> Iterator[Region]:
    """Yield a region in which machines are booted, with no machine running yet."""
    region.report({"running": [], "targets": {}})
    yield region
    region.report(None)


@pytest.fixture
def targets(region: Region) -> str:
    """Create a target group and return its ARN."""
    result = region.aws(
        "elbv2", "create_target_group", Name=auto_name("t"), Protocol="TCP", Port=6443, VpcId=region.vpc
    )
    arn = result["TargetGroups"][0]["TargetGroupArn"]
    delay = [{"Key": "deregistration_delay.timeout_seconds", "Value": "2"}]
    region.aws("elbv2", "modify_target_group_attributes", TargetGroupArn=arn, Attributes=delay)
    return str(arn)


def health(region: Region, targets: str) -> dict[str, str]:
    found = region.aws("elbv2", "describe_target_health", TargetGroupArn=targets)["TargetHealthDescriptions"]
    return {target["Target"]["Id"]: target["TargetHealth"]["State"] for target in found}


def test_terminating_instance_keeps_its_volume_until_it_is_powered_off(booted: Region) -> None:
    old, new = booted.states(booted.group(2))
    booted.report({"running": [old, new], "targets": {}})
    volume = booted.aws("ec2", "create_volume", AvailabilityZone="eu-west-1a", Size=1)["VolumeId"]
    booted.aws("ec2", "attach_volume", VolumeId=volume, InstanceId=old, Device="/dev/sdf")
    booted.aws("ec2", "terminate_instances", InstanceIds=[old])
    assert booted.instance(old)["State"]["Name"] == "shutting-down"
    with pytest.raises(ClientError, match="VolumeInUse"):
        booted.aws("ec2", "attach_volume", VolumeId=volume, InstanceId=new, Device="/dev/sdf")
    booted.report({"running": [new], "targets": {}})
    assert booted.instance(old)["State"]["Name"] == "terminated"
    booted.aws("ec2", "attach_volume", VolumeId=volume, InstanceId=new, Device="/dev/sdf")


def test_target_health_follows_the_report(booted: Region, targets: str) -> None:
    one, other, third = booted.states(booted.group(3, TargetGroupARNs=[targets]))
    booted.report({"running": [], "targets": {targets: {one: "healthy", other: "unhealthy"}}})
    assert health(booted, targets) == {one: "healthy", other: "unhealthy", third: "initial"}


def test_lifecycle_hook_starts_after_the_deregistration_delay(booted: Region, targets: str) -> None:
    group = booted.group(TargetGroupARNs=[targets], hook_seconds=HOOK_SECONDS)
    (old,) = booted.states(group)
    booted.end(old)
    assert booted.states(group)[old] == "Terminating"
    assert old not in health(booted, targets)
    with pytest.raises(ClientError, match="No active Lifecycle Action found"):
        booted.complete(group, old)
    eventually(lambda: booted.states(group)[old] == "Terminating:Wait", "the hook begins")
    booted.complete(group, old)
    assert old not in booted.states(group)


def properties(region: Region, targets: str, **more: Any) -> dict[str, Any]:
    """Return the inputs of an Auto Scaling group, as the program sets them."""
    return {
        "name": auto_name("masters"),
        "minSize": 1,
        "maxSize": 1,
        "desiredCapacity": 1,
        "vpcZoneIdentifiers": region.subnets,
        "launchTemplate": {"id": region.template(), "version": "1"},
        "targetGroupArns": [targets],
        "waitForElbCapacity": 1,
        "enabledMetrics": ["GroupDesiredCapacity"],
        "metricsGranularity": "1Minute",
        "tags": [],
        **more,
    }


def test_group_creation_waits_for_a_healthy_target(booted: Region, targets: str) -> None:
    with ThreadPoolExecutor() as pool:
        result = pool.submit(GROUP.create, booted.aws, Request(inputs=properties(booted, targets), tags={}))
        eventually(lambda: "initial" in health(booted, targets).values(), "it is launched")
        (master,) = health(booted, targets)
        assert not result.done()
        booted.report({"running": [master], "targets": {targets: {master: "healthy"}}})
        assert result.result(10).id


def test_group_creation_timeout_reports_the_missing_capacity(booted: Region, targets: str) -> None:
    inputs = properties(booted, targets, waitForCapacityTimeout="1s")
    with pytest.raises(PartlyCreatedError, match=r"at least 1 healthy .* Load Balancer, have 0"):
        GROUP.create(booted.aws, Request(inputs=inputs, tags={}))


def test_group_update_waits_only_for_a_new_size(booted: Region, targets: str) -> None:
    before = properties(booted, targets, waitForCapacityTimeout="0")
    name = GROUP.create(booted.aws, Request(inputs=before, tags={})).id
    template, tag = booted.template(), {"key": "team", "value": "a", "propagateAtLaunch": True}
    rolled = before | {"waitForCapacityTimeout": "1s", "launchTemplate": {"id": template, "version": "1"}}
    assert GROUP.update
    GROUP.update(booted.aws, name, before, Request(inputs=rolled | {"tags": [tag]}, tags={}))
    with pytest.raises(ValueError, match="want exactly"):
        GROUP.update(booted.aws, name, rolled, Request(inputs=rolled | {"minSize": 2, "maxSize": 2}, tags={}))
    (group,) = GROUP.find(booted.aws, name, rolled)
    assert (group["LaunchTemplate"]["LaunchTemplateId"], group["Tags"][0]["Key"]) == (template, "team")


def test_initial_hook_holds_the_first_instance(booted: Region, targets: str) -> None:
    hook = {"name": "ready", "lifecycleTransition": "autoscaling:EC2_INSTANCE_LAUNCHING", "heartbeatTimeout": 600}
    inputs = properties(booted, targets, waitForCapacityTimeout="0", initialLifecycleHooks=[hook])
    name = GROUP.create(booted.aws, Request(inputs=inputs, tags={})).id
    booted.report({"running": list(booted.states(name)), "targets": {}})
    eventually(lambda: list(booted.states(name).values()) == ["Pending:Wait"], "the hook holds the instance")
    assert GROUP.read(GROUP.find(booted.aws, name, inputs))["enabledMetrics"] == inputs["enabledMetrics"]


def test_deleting_a_group_terminates_its_instances(region: Region, targets: str) -> None:
    inputs = properties(region, targets)
    identity = GROUP.create(region.aws, Request(inputs=inputs, tags={})).id
    (master,) = region.states(identity)
    GROUP.delete(region.aws, identity, inputs)
    assert region.instance(master)["State"]["Name"] == "terminated"
    assert not GROUP.find(region.aws, identity, inputs)


def test_invalid_report_is_refused(region: Region) -> None:
    with pytest.raises(urllib.error.HTTPError, match="400"):
        region.report({"running": ["i-1"], "targets": {"t": {"i-1": "fine"}}})


def test_load_balancer_with_deletion_protection_cannot_be_deleted(region: Region) -> None:
    result = region.aws("elbv2", "create_load_balancer", Name=auto_name("lb"), Type="network", Subnets=region.subnets)
    arn = result["LoadBalancers"][0]["LoadBalancerArn"]
    for protected in ("true", "false"):
        attribute = {"Key": "deletion_protection.enabled", "Value": protected}
        region.aws("elbv2", "modify_load_balancer_attributes", LoadBalancerArn=arn, Attributes=[attribute])
        if protected == "true":
            with pytest.raises(ClientError, match=r"OperationNotPermitted.*deletion protection is enabled"):
                region.aws("elbv2", "delete_load_balancer", LoadBalancerArn=arn)
    region.aws("elbv2", "delete_load_balancer", LoadBalancerArn=arn)
