"""Groups launch what their template's version says, keep their size, and let an instance leave in order."""

import pytest
from botocore.exceptions import ClientError

from tests.support.agent.processes import eventually
from tests.support.aws.emulator.fixtures import HOOK_SECONDS, TEMPLATE, Region


def tags(listed: list[dict[str, str]]) -> dict[str, str]:
    return {tag["Key"]: tag["Value"] for tag in listed}


def test_a_group_spreads_over_its_zones(region: Region) -> None:
    zones = [region.instance(one)["Placement"]["AvailabilityZone"] for one in region.states(region.group(4))]
    assert sorted(zones) == ["eu-west-1a", "eu-west-1a", "eu-west-1b", "eu-west-1b"]


def test_an_instance_is_what_its_template_says(region: Region) -> None:
    region.aws("iam", "create_instance_profile", InstanceProfileName="machines")
    given = {"Key": "name", "Value": "one", "PropagateAtLaunch": True}
    (identity,) = region.states(
        region.group(template=region.template(IamInstanceProfile={"Name": "machines"}), Tags=[given])
    )
    found = region.instance(identity)
    assert found["IamInstanceProfile"]["Arn"].endswith(":instance-profile/machines")
    assert found["MetadataOptions"]["HttpTokens"] == "required"
    assert found["PrivateDnsName"].endswith(".eu-west-1.compute.internal")
    assert {"name": "one", "made-by": "template"}.items() <= tags(found["Tags"]).items()
    (port,) = region.aws(
        "ec2", "describe_network_interfaces", NetworkInterfaceIds=[found["NetworkInterfaces"][0]["NetworkInterfaceId"]]
    )["NetworkInterfaces"]
    assert tags(port["TagSet"]) == {"made-by": "template"}
    of_it = [{"Name": "attachment.instance-id", "Values": [identity]}]
    (volume,) = region.aws("ec2", "describe_volumes", Filters=of_it)["Volumes"]
    assert (volume["Size"], tags(volume["Tags"])) == (30, {"made-by": "template"})


def test_a_tag_that_the_metadata_cannot_show_keeps_instances_from_starting(region: Region) -> None:
    tag = {"Key": "kubernetes.io/cluster", "Value": "one", "PropagateAtLaunch": True}
    with pytest.raises(ClientError, match=r"'kubernetes\.io/cluster' is not a valid tag key"):
        region.group(Tags=[tag])


def test_an_instance_tells_the_version_that_it_was_launched_from(region: Region) -> None:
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
    told = region.aws("ec2", "describe_instance_attribute", InstanceId=new, Attribute="userData")
    assert told["UserData"]["Value"] == "aG8="


def test_a_refresh_replaces_instances_of_older_templates_each_after_its_successor_is_there(region: Region) -> None:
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
        eventually(lambda: "Terminating:Wait" in region.states(group).values(), "one ends")
        states = region.states(group)
        serving = {one for one, state in states.items() if state == "InService"}
        assert len(serving) >= 2, "its successor came first"
        assert len(serving & old) == left
        region.complete(group, next(one for one, state in states.items() if state == "Terminating:Wait"))
    eventually(lambda: len(region.states(group)) == 2 and not old & set(region.states(group)), "both are new")


def test_a_refresh_ends_no_instance_for_one_that_a_hook_gives_up(region: Region) -> None:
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
        eventually(lambda: sorted(region.states(group).values()) == ["InService", "Pending:Wait"], "one waits")
        (new,) = region.states(group).keys() - {old}
        region.aws("autoscaling", "complete_lifecycle_action", **hook, InstanceId=new, LifecycleActionResult=result)
    assert region.await_successor(group, old) == new


def test_a_group_launches_the_first_of_its_own_types(region: Region) -> None:
    mixed = {
        "LaunchTemplate": {
            "LaunchTemplateSpecification": {"LaunchTemplateId": region.template(), "Version": "1"},
            "Overrides": [{"InstanceType": "m7i.large"}, {"InstanceType": "m7g.large"}],
        }
    }
    (identity,) = region.states(region.group(LaunchTemplate=None, MixedInstancesPolicy=mixed))
    assert region.instance(identity)["InstanceType"] == "m7i.large"


def version(region: Region, identity: str) -> str:
    (found,) = region.aws("autoscaling", "describe_auto_scaling_instances", InstanceIds=[identity])[
        "AutoScalingInstances"
    ]
    return str(found["LaunchTemplate"]["Version"])


def test_a_hook_holds_an_instance_until_it_says_that_it_has_left(region: Region) -> None:
    group = region.group(hook_seconds=HOOK_SECONDS)
    (old,) = region.states(group)
    region.end(old)
    states = region.states(group)
    assert states.pop(old) == "Terminating:Wait"
    assert list(states.values()) == ["InService"], "its successor runs beside it"
    assert region.instance(old)["State"]["Name"] == "running"
    region.complete(group, old)
    assert region.states(group) == states
    assert region.instance(old)["State"]["Name"] == "terminated"


def test_a_hook_gives_up_when_its_time_is_over(region: Region) -> None:
    group = region.group(hook_seconds=1)
    (old,) = region.states(group)
    region.end(old)
    assert old in region.states(group)
    eventually(lambda: old not in region.states(group), "the hook gives up")


def test_what_nobody_waits_for_cannot_be_completed(region: Region) -> None:
    group = region.group(hook_seconds=HOOK_SECONDS)
    (identity,) = region.states(group)
    with pytest.raises(ClientError, match=f"No active Lifecycle Action found with instance ID {identity}"):
        region.complete(group, identity)


@pytest.mark.parametrize("how", ["stop_instances", "terminate_instances"])
def test_an_instance_that_no_longer_runs_is_replaced(region: Region, how: str) -> None:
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


def test_a_group_with_instances_goes_only_by_force(region: Region) -> None:
    group = region.group(hook_seconds=HOOK_SECONDS)
    (identity,) = region.states(group)
    with pytest.raises(ClientError, match="ResourceInUse"):
        region.aws("autoscaling", "delete_auto_scaling_group", AutoScalingGroupName=group)
    region.aws("autoscaling", "delete_auto_scaling_group", AutoScalingGroupName=group, ForceDelete=True)
    assert region.instance(identity)["State"]["Name"] == "terminated"
