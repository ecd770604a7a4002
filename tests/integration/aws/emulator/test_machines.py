"""Where somebody boots the instances, they are off when their machine is, and healthy when a load balancer finds so."""

import urllib.error
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from botocore.exceptions import ClientError

from kube_ha.offline.plugins.mock_provider import auto_name
from tests.emulation.providers.aws.kind import Request
from tests.emulation.providers.aws.kinds import KINDS
from tests.support.agent.processes import eventually
from tests.support.aws.emulator.fixtures import HOOK_SECONDS, Region

GROUP = KINDS["aws:autoscaling/group:Group"]


@pytest.fixture
def booted(region: Region) -> Iterator[Region]:
    """Somebody boots machines; none runs yet."""
    region.report({"running": [], "targets": {}})
    yield region
    region.report(None)


@pytest.fixture
def targets(region: Region) -> str:
    """A target group."""
    made = region.aws("elbv2", "create_target_group", Name=auto_name("t"), Protocol="TCP", Port=6443, VpcId=region.vpc)
    arn = made["TargetGroups"][0]["TargetGroupArn"]
    delay = [{"Key": "deregistration_delay.timeout_seconds", "Value": "2"}]
    region.aws("elbv2", "modify_target_group_attributes", TargetGroupArn=arn, Attributes=delay)
    return str(arn)


def health(region: Region, targets: str) -> dict[str, str]:
    found = region.aws("elbv2", "describe_target_health", TargetGroupArn=targets)["TargetHealthDescriptions"]
    return {one["Target"]["Id"]: one["TargetHealth"]["State"] for one in found}


def test_an_instance_shuts_down_and_keeps_its_volume_until_its_machine_is_off(booted: Region) -> None:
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


def test_a_target_is_as_its_load_balancer_finds_it(booted: Region, targets: str) -> None:
    one, other, third = booted.states(booted.group(3, TargetGroupARNs=[targets]))
    booted.report({"running": [], "targets": {targets: {one: "healthy", other: "unhealthy"}}})
    assert health(booted, targets) == {one: "healthy", other: "unhealthy", third: "initial"}


def test_a_hook_begins_when_the_load_balancers_are_done(booted: Region, targets: str) -> None:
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
    """Of a group, as the program gives them."""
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


def test_up_waits_until_a_master_answers(booted: Region, targets: str) -> None:
    with ThreadPoolExecutor() as pool:
        made = pool.submit(GROUP.create, booted.aws, Request(inputs=properties(booted, targets), tags={}))
        eventually(lambda: "initial" in health(booted, targets).values(), "it is launched")
        (master,) = health(booted, targets)
        assert not made.done()
        booted.report({"running": [master], "targets": {targets: {master: "healthy"}}})
        assert made.result(10).id


def test_up_says_what_it_waited_for_in_vain(booted: Region, targets: str) -> None:
    given = properties(booted, targets, waitForCapacityTimeout="1s")
    with pytest.raises(ValueError, match="want 1 healthy to load balancers, have 0"):
        GROUP.create(booted.aws, Request(inputs=given, tags={}))


def test_a_group_goes_after_its_machines(region: Region, targets: str) -> None:
    given = properties(region, targets)
    identity = GROUP.create(region.aws, Request(inputs=given, tags={})).id
    (master,) = region.states(identity)
    GROUP.delete(region.aws, identity, given)
    assert region.instance(master)["State"]["Name"] == "terminated"
    assert not GROUP.find(region.aws, identity, given)


def test_a_report_that_is_none_is_refused(region: Region) -> None:
    with pytest.raises(urllib.error.HTTPError, match="400"):
        region.report({"running": ["i-1"], "targets": {"t": {"i-1": "fine"}}})


def test_a_protected_load_balancer_stays(region: Region) -> None:
    made = region.aws("elbv2", "create_load_balancer", Name=auto_name("lb"), Type="network", Subnets=region.subnets)
    arn = made["LoadBalancers"][0]["LoadBalancerArn"]
    for protected in ("true", "false"):
        attribute = {"Key": "deletion_protection.enabled", "Value": protected}
        region.aws("elbv2", "modify_load_balancer_attributes", LoadBalancerArn=arn, Attributes=[attribute])
        if protected == "true":
            with pytest.raises(ClientError, match=r"OperationNotPermitted.*deletion protection is enabled"):
                region.aws("elbv2", "delete_load_balancer", LoadBalancerArn=arn)
    region.aws("elbv2", "delete_load_balancer", LoadBalancerArn=arn)
