"""The official provider's waits: machines that are in service, and gone before their group is."""

import re
from collections.abc import Callable
from typing import Any, Final

from kube_ha import waiting
from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.plugins.aws.kind import Properties

POLL_SECONDS: Final = 0.5
DRAIN_SECONDS: Final = 600
UNITS: Final = {"h": 3600, "m": 60, "s": 1}


def seconds(text: str) -> float:
    """A duration as Go writes it: `15m`, `1h30m`, `0`."""
    if not re.fullmatch(r"0|(\d+(\.\d+)?[hms])+", text):
        raise ValueError(f"waitForCapacityTimeout: got {text!r}; accepted: a duration such as 15m, or 0 for no wait")
    return sum(float(number) * UNITS[unit] for number, unit in re.findall(r"([\d.]+)([hms])", text))


def await_capacity(aws: Aws, given: Properties) -> None:
    """Wait until a group's machines are in service, and as many of them as asked for are healthy to load balancers."""
    group, wanted = given["name"], int(given.get("desiredCapacity") or given["minSize"])
    balanced = int(given.get("waitForElbCapacity") or 0)

    def missing() -> str:
        serving = {one["InstanceId"] for one in instances(aws, group) if one["LifecycleState"] == "InService"}
        if len(serving) < wanted:
            return f"want {wanted} healthy instances in the group, have {len(serving)}"
        for arn in given.get("targetGroupArns") or [] if balanced else []:
            serving &= healthy(aws, arn)
        return f"want {balanced} healthy to load balancers, have {len(serving)}" if len(serving) < balanced else ""

    if limit := seconds(given.get("waitForCapacityTimeout", "10m")):
        wait(missing, limit, f"waiting for Auto Scaling Group ({group}) capacity satisfied")


def drain(aws: Aws, group: str) -> None:
    """End a group's machines as it always does, its hooks included, and wait until they are gone."""
    aws("autoscaling", "update_auto_scaling_group", AutoScalingGroupName=group, MinSize=0, MaxSize=0, DesiredCapacity=0)

    def remaining() -> str:
        left = instances(aws, group)
        return f"{len(left)} instances remaining" if left else ""

    wait(remaining, DRAIN_SECONDS, f"waiting for Auto Scaling Group ({group}) drain")


def wait(missing: Callable[[], str], limit: float, what: str) -> None:
    """Wait until nothing is missing.

    Raises:
        ValueError: something still is after `limit` seconds.
    """
    if found := waiting.remaining(missing, limit, POLL_SECONDS):
        raise ValueError(f"{what}: timeout after {limit:.0f} s: {found}")


def instances(aws: Aws, group: str) -> list[Any]:
    """A group's instances, those that are ending too."""
    (found,) = aws("autoscaling", "describe_auto_scaling_groups", AutoScalingGroupNames=[group])["AutoScalingGroups"]
    return list(found["Instances"])


def healthy(aws: Aws, target_group: str) -> set[str]:
    """Instances that a target group's health check finds well."""
    found = aws("elbv2", "describe_target_health", TargetGroupArn=target_group)["TargetHealthDescriptions"]
    return {one["Target"]["Id"] for one in found if one["TargetHealth"]["State"] == "healthy"}
