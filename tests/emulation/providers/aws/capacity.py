"""Wait for Auto Scaling group capacity and draining, as in the official AWS provider."""

import re
from collections.abc import Callable
from typing import Any, Final

from kube_ha.node.base import waiting
from tests.emulation.providers.aws.connection import Aws
from tests.emulation.providers.aws.kind import Properties

POLL_SECONDS: Final = 0.5
DRAIN_SECONDS: Final = 600
UNITS: Final = {"h": 3600, "m": 60, "s": 1}


def parse_duration(text: str) -> float:
    if not re.fullmatch(r"0|(\d+(\.\d+)?[hms])+", text):
        raise ValueError(f"waitForCapacityTimeout: got {text!r}; accepted: a duration such as 15m, or 0 for no wait")
    return sum(float(number) * UNITS[unit] for number, unit in re.findall(r"([\d.]+)([hms])", text))


def await_capacity(aws: Aws, inputs: Properties, *, exactly: bool) -> None:
    """Wait until a group's instances are in service and `waitForElbCapacity` of them are healthy targets.

    A creation waits for at least these numbers, and an update for exactly these numbers.
    """
    group, desired = inputs["name"], max(inputs.get("desiredCapacity") or 0, inputs["minSize"])
    elb_capacity = inputs.get("waitForElbCapacity")

    def compare(wanted: int, found: int, place: str) -> str:
        if found == wanted or (found > wanted and not exactly):
            return ""
        return f"want {'exactly' if exactly else 'at least'} {wanted} healthy instance(s) {place}, have {found}"

    def pending_reason() -> str:
        serving = {
            instance["InstanceId"]
            for instance in instances(aws, group)
            if (instance["LifecycleState"], instance["HealthStatus"]) == ("InService", "Healthy")
        }
        if (reason := compare(desired, len(serving), "in Auto Scaling Group")) or not elb_capacity:
            return reason
        # The official provider counts an instance that is not registered at all as a healthy target.
        for arn in inputs.get("targetGroupArns") or ():
            serving -= unhealthy_targets(aws, arn)
        return compare(elb_capacity, len(serving), "registered to Load Balancer")

    if timeout := parse_duration(inputs.get("waitForCapacityTimeout", "10m")):
        wait(pending_reason, timeout, f"waiting for Auto Scaling Group ({group}) capacity satisfied")


def drain(aws: Aws, group: str) -> None:
    """Scale a group to zero and wait until its instances are gone. Lifecycle hooks run as usual."""
    aws("autoscaling", "update_auto_scaling_group", AutoScalingGroupName=group, MinSize=0, MaxSize=0, DesiredCapacity=0)

    def remaining() -> str:
        left = instances(aws, group)
        return f"{len(left)} instances remaining" if left else ""

    wait(remaining, DRAIN_SECONDS, f"waiting for Auto Scaling Group ({group}) drain")


def wait(pending_reason: Callable[[], str], timeout: float, description: str) -> None:
    """Wait until `pending_reason` returns an empty string.

    Raises:
        ValueError: The wait took longer than `timeout` seconds.
    """
    if reason := waiting.wait_until_empty(pending_reason, timeout, POLL_SECONDS):
        raise ValueError(f"{description}: timeout after {timeout:.0f} s: {reason}")


def instances(aws: Aws, group: str) -> list[Any]:
    """Return a group's instances, including terminating instances."""
    (description,) = aws("autoscaling", "describe_auto_scaling_groups", AutoScalingGroupNames=[group])[
        "AutoScalingGroups"
    ]
    return list(description["Instances"])


def unhealthy_targets(aws: Aws, target_group: str) -> set[str]:
    targets = aws("elbv2", "describe_target_health", TargetGroupArn=target_group)["TargetHealthDescriptions"]
    return {target["Target"]["Id"] for target in targets if target["TargetHealth"]["State"] != "healthy"}
