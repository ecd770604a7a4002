"""Patches for load balancers: target registration, target health and deletion protection."""

from typing import Any

from moto.autoscaling.models import AutoScalingBackend
from moto.elbv2.exceptions import ELBClientError
from moto.elbv2.models import ELBv2Backend, FakeHealthStatus, FakeTargetGroup

from tests.emulation.providers.aws.corrections.machines import LatestReport
from tests.emulation.providers.aws.corrections.patching import replace_method

original_health_for = FakeTargetGroup.health_for

original_delete_load_balancer = ELBv2Backend.delete_load_balancer


@replace_method(FakeTargetGroup)
def health_for(self: Any, target: Any, ec2_backend: Any) -> Any:
    """Return a target's health from the latest report. Without a report, a registered target is healthy."""
    status = original_health_for(self, target, ec2_backend)
    if LatestReport.report is None or status.status != "healthy":
        return status
    state = LatestReport.report.targets.get(self.arn, {}).get(target["Id"], "initial")
    reason = {
        "initial": ("Elb.InitialHealthChecking", "Initial health checks in progress"),
        "unhealthy": ("Target.FailedHealthChecks", "Health checks failed"),
    }
    return FakeHealthStatus(target["Id"], status.port, status.health_check_port, state, *reason.get(state, ()))


def register(group: Any, instance: str) -> None:
    for target_group in target_groups_of(group):
        if instance not in target_group.targets:
            target_group.register([{"Id": instance, "Port": target_group.port}])


def deregister(group: Any, instance: str) -> float:
    """Deregister an instance from the group's target groups, and return the deregistration delay in seconds."""
    registered_in = [target_group for target_group in target_groups_of(group) if instance in target_group.targets]
    for target_group in registered_in:
        target_group.deregister([{"Id": instance}])
    if LatestReport.report is None:
        return 0
    return max((float(entry.attributes["deregistration_delay.timeout_seconds"]) for entry in registered_in), default=0)


@replace_method(AutoScalingBackend)
def detach_load_balancer_target_groups(self: Any, group_name: str, target_group_arns: list[str]) -> None:
    """Accept a group with an instance that is no target yet. moto raises an error that this request lacks on AWS."""
    group = self.autoscaling_groups[group_name]
    instances = {state.instance.id for state in group.instance_states}
    for target_group in target_groups_of(group):
        if target_group.arn in target_group_arns:
            target_group.deregister([{"Id": instance} for instance in instances & target_group.targets.keys()])
    group.target_group_arns = [arn for arn in group.target_group_arns if arn not in target_group_arns]


def target_groups_of(group: Any) -> list[Any]:
    by_arn = group.autoscaling_backend.elbv2_backend.target_groups
    return [by_arn[arn] for arn in group.target_group_arns if arn in by_arn]


@replace_method(ELBv2Backend)
def delete_load_balancer(self: Any, arn: str) -> None:
    """Enforce deletion protection. moto stores the attribute but ignores it."""
    balancer = self.load_balancers.get(arn)
    if balancer and balancer.attrs["deletion_protection.enabled"] == "true":
        message = f"Load balancer '{arn}' cannot be deleted because deletion protection is enabled"
        raise ELBClientError("OperationNotPermitted", message)
    original_delete_load_balancer(self, arn)
