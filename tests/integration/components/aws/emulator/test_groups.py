"""Tests of the emulator's Auto Scaling groups: launch templates, replacement, instance refresh and lifecycle hooks."""

import pytest
from botocore.exceptions import ClientError

from tests.support.agent.processes import eventually
from tests.support.aws.emulator.fixtures import HOOK_SECONDS, TEMPLATE, Region


def tags(listed: list[dict[str, str]]) -> dict[str, str]:
    return {tag["Key"]: tag["Value"] for tag in listed}


def test_group_spreads_instances_over_its_zones(region: Region) -> None:
    zones = [
        region.instance(instance_id)["Placement"]["AvailabilityZone"] for instance_id in region.states(region.group(4))
    ]
    assert sorted(zones) == ["eu-west-1a", "eu-west-1a", "eu-west-1b", "eu-west-1b"]


def test_instance_matches_its_launch_template(region: Region) -> None:
    region.aws("iam", "create_instance_profile", InstanceProfileName="machines")
    given = {"Key": "name", "Value": "one", "PropagateAtLaunch": True}
    (instance,) = region.states(
        region.group(template=region.template(IamInstanceProfile={"Name": "machines"}), Tags=[given])
    )
    found = region.instance(instance)
    assert found["IamInstanceProfile"]["Arn"].endswith(":instance-profile/machines")
    assert found["MetadataOptions"]["HttpTokens"] == "required"
    assert found["PrivateDnsName"].endswith(".eu-west-1.compute.internal")
    assert {"name": "one", "made-by": "template"}.items() <= tags(found["Tags"]).items()
    (port,) = region.aws(
        "ec2", "describe_network_interfaces", NetworkInterfaceIds=[found["NetworkInterfaces"][0]["NetworkInterfaceId"]]
    )["NetworkInterfaces"]
    assert tags(port["TagSet"]) == {"made-by": "template"}
    attached_filter = [{"Name": "attachment.instance-id", "Values": [instance]}]
    (volume,) = region.aws("ec2", "describe_volumes", Filters=attached_filter)["Volumes"]
    assert (volume["Size"], tags(volume["Tags"])) == (30, {"made-by": "template"})


def test_tag_key_that_is_invalid_in_instance_metadata_is_refused(region: Region) -> None:
    tag = {"Key": "kubernetes.io/cluster", "Value": "one", "PropagateAtLaunch": True}
    with pytest.raises(ClientError, match=r"'kubernetes\.io/cluster' is not a valid tag key"):
        region.group(Tags=[tag])


def test_instance_reports_its_launch_template_version(region: Region) -> None:
    template = region.template()
    group = region.group(template=template)
    (old,) = region.states(group)
    newer = {**TEMPLATE, "UserData": "aG8="}
    region.aws("ec2", "create_launch_template_version", LaunchTemplateId=template, LaunchTemplateData=newer)
    region.aws("ec2", "modify_launch_template", LaunchTemplateId=template, DefaultVersion="2")
    launched = {"LaunchTemplateId": template, "Version": "2"}
    region.aws("autoscaling", "update_auto_scaling_group", AutoScalingGroupName=group, LaunchTemplate=launched)
    assert version(region, old) == "1"
    region.end(old)
    new = region.await_successor(group, old)
    assert version(region, new) == "2"
    attribute = region.aws("ec2", "describe_instance_attribute", InstanceId=new, Attribute="userData")
    assert attribute["UserData"]["Value"] == "aG8="


def test_refresh_launches_a_replacement_before_terminating_an_instance(region: Region) -> None:
    template = region.template()
    group = region.group(2, template=template, hook_seconds=HOOK_SECONDS)
    old = set(region.states(group))
    region.aws("ec2", "create_launch_template_version", LaunchTemplateId=template, LaunchTemplateData=TEMPLATE)
    named = {"AutoScalingGroupName": group}
    launched = {"LaunchTemplateId": template, "Version": "2"}
    region.aws("autoscaling", "update_auto_scaling_group", **named, LaunchTemplate=launched)
    assert set(region.states(group)) == old, "a new template alone replaces nothing"
    region.aws("autoscaling", "start_instance_refresh", **named)
    for left in (1, 0):
        eventually(lambda: "Terminating:Wait" in region.states(group).values(), "an instance is terminating")
        states = region.states(group)
        serving = {instance_id for instance_id, state in states.items() if state == "InService"}
        assert len(serving) >= 2, "the replacement must start first"
        assert len(serving & old) == left
        region.complete(
            group, next(instance_id for instance_id, state in states.items() if state == "Terminating:Wait")
        )
    eventually(lambda: len(region.states(group)) == 2 and not old & set(region.states(group)), "both are new")


def test_refresh_keeps_the_old_instance_if_the_launch_is_abandoned(region: Region) -> None:
    template = region.template()
    group = region.group(template=template)
    (old,), named = region.states(group), {"AutoScalingGroupName": group}
    hook = {"LifecycleHookName": "ready", **named}
    region.aws("autoscaling", "put_lifecycle_hook", **hook, LifecycleTransition="autoscaling:EC2_INSTANCE_LAUNCHING")
    region.aws("ec2", "create_launch_template_version", LaunchTemplateId=template, LaunchTemplateData=TEMPLATE)
    launched = {"LaunchTemplateId": template, "Version": "2"}
    region.aws("autoscaling", "update_auto_scaling_group", **named, LaunchTemplate=launched)
    region.aws("autoscaling", "start_instance_refresh", **named)
    for result in ("ABANDON", "CONTINUE"):
        eventually(
            lambda: sorted(region.states(group).values()) == ["InService", "Pending:Wait"], "an instance is pending"
        )
        (new,) = region.states(group).keys() - {old}
        with pytest.raises(ClientError, match="InstanceRefreshInProgress"):
            region.aws("autoscaling", "start_instance_refresh", **named)
        region.aws("autoscaling", "complete_lifecycle_action", **hook, InstanceId=new, LifecycleActionResult=result)
    assert region.await_successor(group, old) == new


def test_mixed_instances_policy_launches_the_first_type(region: Region) -> None:
    mixed = {
        "LaunchTemplate": {
            "LaunchTemplateSpecification": {"LaunchTemplateId": region.template(), "Version": "1"},
            "Overrides": [{"InstanceType": "m7i.large"}, {"InstanceType": "m7g.large"}],
        }
    }
    (instance,) = region.states(region.group(LaunchTemplate=None, MixedInstancesPolicy=mixed))
    assert region.instance(instance)["InstanceType"] == "m7i.large"


def version(region: Region, instance: str) -> str:
    (found,) = region.aws("autoscaling", "describe_auto_scaling_instances", InstanceIds=[instance])[
        "AutoScalingInstances"
    ]
    return str(found["LaunchTemplate"]["Version"])


def test_lifecycle_hook_delays_termination_until_completed(region: Region) -> None:
    group = region.group(hook_seconds=HOOK_SECONDS)
    (old,) = region.states(group)
    region.end(old)
    states = region.states(group)
    assert states.pop(old) == "Terminating:Wait"
    assert list(states.values()) == ["InService"], "the replacement is already running"
    assert region.instance(old)["State"]["Name"] == "running"
    region.complete(group, old)
    assert region.states(group) == states
    assert region.instance(old)["State"]["Name"] == "terminated"


def test_lifecycle_hook_times_out(region: Region) -> None:
    group = region.group(hook_seconds=1)
    (old,) = region.states(group)
    region.end(old)
    assert old in region.states(group)
    eventually(lambda: old not in region.states(group), "the hook times out")


def test_completing_an_inactive_lifecycle_action_is_refused(region: Region) -> None:
    group = region.group(hook_seconds=HOOK_SECONDS)
    (instance,) = region.states(group)
    with pytest.raises(ClientError, match=f"No active Lifecycle Action found with instance ID {instance}"):
        region.complete(group, instance)


@pytest.mark.parametrize("how", ["stop_instances", "terminate_instances"])
def test_stopped_or_terminated_instance_is_replaced(region: Region, how: str) -> None:
    group = region.group()
    (old,) = region.states(group)
    region.aws("ec2", how, InstanceIds=[old])
    region.await_successor(group, old)
    assert region.instance(old)["State"]["Name"] == "terminated"


def test_an_unhealthy_instance_is_replaced(region: Region) -> None:
    group = region.group()
    (old,) = region.states(group)
    region.aws("autoscaling", "set_instance_health", InstanceId=old, HealthStatus="Unhealthy")
    region.await_successor(group, old)


def test_deleting_a_group_with_instances_requires_force(region: Region) -> None:
    group = region.group(hook_seconds=HOOK_SECONDS)
    (instance,) = region.states(group)
    with pytest.raises(ClientError, match="ResourceInUse"):
        region.aws("autoscaling", "delete_auto_scaling_group", AutoScalingGroupName=group)
    region.aws("autoscaling", "delete_auto_scaling_group", AutoScalingGroupName=group, ForceDelete=True)
    assert region.instance(instance)["State"]["Name"] == "terminated"
