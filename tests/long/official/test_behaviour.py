"""The official AWS provider fails, waits and reads objects in the way that the mock provider imitates."""

import pytest

from tests.emulation.providers.aws.connection import Aws
from tests.emulation.providers.aws.object_lookups import get_object, get_objects
from tests.support.aws.emulator.fixtures import Region
from tests.support.official.facts import terraform_name

pytestmark = pytest.mark.timeout(900)


@pytest.fixture
def aws(official):
    client = Aws(official.endpoint, "eu-west-1")
    client("s3", "create_bucket", Bucket="reports", CreateBucketConfiguration={"LocationConstraint": "eu-west-1"})
    return client


def test_a_group_saves_failed_operations_and_waits_only_for_a_new_size(official, aws):
    region = Region(aws, "", [])
    group = {
        "name": "machines",
        "min_size": 1,
        "max_size": 2,
        "vpc_zone_identifier": [aws("ec2", "describe_subnets")["Subnets"][0]["SubnetId"]],
        "launch_template": {"id": region.template(), "version": "1"},
        "enabled_metrics": ["GroupInServiceInstances"],
        "wait_for_elb_capacity": 3,  # The group never has so many instances.
        "wait_for_capacity_timeout": "10s",
        "ignore_failed_scaling_activities": True,
    }

    def apply(**changes):
        group.update(changes)
        official.declare({"aws_autoscaling_group": {"group": group}})
        return " ".join(official.apply())

    assert "want at least" in apply()
    saved = official.state()["group"]
    assert (saved["arn"], saved["enabled_metrics"]) == (None, group["enabled_metrics"])
    assert not aws("autoscaling", "describe_auto_scaling_groups")["AutoScalingGroups"][0].get("EnabledMetrics")

    official.run("untaint", "aws_autoscaling_group.group")  # Unlike OpenTofu, Pulumi keeps a partly created resource.
    assert apply(launch_template={"id": region.template(), "version": "1"}) == ""
    assert "want exactly" in apply(min_size=2)
    missing = "lt-0123456789abcdef0"
    assert "updating Auto Scaling Group" in apply(launch_template={"id": missing, "version": "1"})
    assert official.state()["group"]["launch_template"][0]["id"] == missing


def test_object_lookups_return_the_same_values(official, aws):
    types = {"json": "application/json", "charset": "application/json; charset=utf-8", "text": "text/x", "none": None}
    for key, content_type in types.items():
        aws("s3", "put_object", Bucket="reports", Key=key, Body=b"{}", ContentType=content_type)
    objects = {key: {"bucket": "reports", "key": key} for key in types}
    official.declare(
        {}, data={"aws_s3_object": objects, "aws_s3_objects": {"two": {"bucket": "reports", "max_keys": 2}}}
    )
    assert official.apply() == []

    mocked = {key: get_object(aws, arguments) for key, arguments in objects.items()}
    mocked["two"] = get_objects(aws, {"bucket": "reports", "maxKeys": 2})
    for label, result in mocked.items():
        real = official.state()[label]
        assert result == {name: real[terraform_name(real, name, "")] for name in result}

    missing = {"bucket": "reports", "key": "missing"}
    official.declare({}, data={"aws_s3_object": {"missing": missing}})
    with pytest.raises(ValueError, match="couldn't find resource") as raised:
        get_object(aws, missing)
    assert str(raised.value) in " ".join(official.apply())
