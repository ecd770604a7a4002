"""Fixtures for the emulator's tests: a VPC with two zones, and helpers for Auto Scaling groups."""

import json
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest

from kube_ha.offline.plugins.mock_provider import auto_name
from tests.emulation.providers.aws.capacity import instances
from tests.emulation.providers.aws.connection import Aws
from tests.support.agent.processes import eventually

HOOK_SECONDS = 3600
"""Long enough that no hook expires during a test."""
TEMPLATE = {
    "ImageId": "ami-0abc",
    "InstanceType": "m7a.large",
    "UserData": "aGk=",
    "MetadataOptions": {"HttpTokens": "required", "InstanceMetadataTags": "enabled"},
    "BlockDeviceMappings": [{"DeviceName": "/dev/xvda", "Ebs": {"VolumeSize": 30, "DeleteOnTermination": True}}],
    "TagSpecifications": [
        {"ResourceType": kind, "Tags": [{"Key": "made-by", "Value": "template"}]}
        for kind in ("instance", "network-interface", "volume")
    ],
}


@dataclass
class Region:
    """An emulated region."""

    aws: Aws
    vpc: str
    subnets: list[str]

    def template(self, **more: Any) -> str:
        """Create a launch template and return its ID."""
        response = self.aws(
            "ec2", "create_launch_template", LaunchTemplateName=auto_name("t"), LaunchTemplateData=TEMPLATE | more
        )
        return str(response["LaunchTemplate"]["LaunchTemplateId"])

    def group(self, count: int = 1, *, hook_seconds: int | None = None, template: str = "", **more: Any) -> str:
        """Create a group in both zones, with a termination hook if `hook_seconds` is set."""
        name = auto_name("group")
        launched = {"LaunchTemplateId": template or self.template(), "Version": "1"}
        self.aws(
            "autoscaling",
            "create_auto_scaling_group",
            AutoScalingGroupName=name,
            MinSize=count,
            MaxSize=count,
            VPCZoneIdentifier=",".join(self.subnets),
            **{"LaunchTemplate": launched, **more},
        )
        if hook_seconds:
            self.aws(
                "autoscaling",
                "put_lifecycle_hook",
                AutoScalingGroupName=name,
                LifecycleHookName="leave",
                LifecycleTransition="autoscaling:EC2_INSTANCE_TERMINATING",
                HeartbeatTimeout=hook_seconds,
            )
        return name

    def states(self, group: str) -> dict[str, str]:
        """Return a map from instance ID to lifecycle state."""
        return {instance["InstanceId"]: instance["LifecycleState"] for instance in instances(self.aws, group)}

    def instance(self, identity: str) -> Any:
        """Return the EC2 description of an instance."""
        return self.aws("ec2", "describe_instances", InstanceIds=[identity])["Reservations"][0]["Instances"][0]

    def end(self, identity: str) -> None:
        """Terminate an instance through its group, which launches a replacement."""
        self.aws(
            "autoscaling",
            "terminate_instance_in_auto_scaling_group",
            InstanceId=identity,
            ShouldDecrementDesiredCapacity=False,
        )

    def complete(self, group: str, identity: str) -> None:
        """Complete the termination hook of an instance."""
        self.aws(
            "autoscaling",
            "complete_lifecycle_action",
            AutoScalingGroupName=group,
            LifecycleHookName="leave",
            InstanceId=identity,
            LifecycleActionResult="CONTINUE",
        )

    def report(self, report: Any) -> None:
        """Report the running machines and the target health to the emulator."""
        url = f"{self.aws.client('ec2').meta.endpoint_url}/moto-api/machines"
        kind = {"Content-Type": "application/json"}
        request = urllib.request.Request(url, json.dumps(report).encode(), kind)  # noqa: S310 - ours
        urllib.request.urlopen(request).close()  # noqa: S310 - as above

    def await_successor(self, group: str, old: str) -> str:
        """Wait until the only instance of a group is replaced, and return the new instance ID."""
        eventually(
            lambda: list(self.states(group).values()) == ["InService"] and old not in self.states(group),
            "the instance is replaced",
        )
        return next(iter(self.states(group)))


@pytest.fixture(scope="package")
def region(aws: Aws) -> Iterator[Region]:
    vpc = aws("ec2", "create_vpc", CidrBlock="10.90.0.0/16")["Vpc"]["VpcId"]
    subnets = [
        aws("ec2", "create_subnet", VpcId=vpc, CidrBlock=f"10.90.{number}.0/24", AvailabilityZone=f"eu-west-1{zone}")
        for number, zone in enumerate("ab")
    ]
    yield Region(aws, vpc, [subnet["Subnet"]["SubnetId"] for subnet in subnets])
