"""Load balancers: a group's instances are their targets for as long as they are in service; protected ones stay."""

from typing import Any

from moto.elbv2.exceptions import ELBClientError
from moto.elbv2.models import ELBv2Backend, FakeHealthStatus, FakeTargetGroup

from kube_ha.offline.plugins.aws.corrections.machines import Booted
from kube_ha.offline.plugins.aws.corrections.replacing import correct

recorded = FakeTargetGroup.health_for

delete = ELBv2Backend.delete_load_balancer


@correct(FakeTargetGroup)
def health_for(self: Any, target: Any, ec2_backend: Any) -> Any:
    """As whoever balances the load says; without anybody, a record is healthy."""
    status = recorded(self, target, ec2_backend)
    if Booted.report is None or status.status != "healthy":
        return status
    state = Booted.report.targets.get(self.arn, {}).get(target["Id"], "initial")
    reason = {
        "initial": ("Elb.InitialHealthChecking", "Initial health checks in progress"),
        "unhealthy": ("Target.FailedHealthChecks", "Health checks failed"),
    }
    return FakeHealthStatus(target["Id"], status.port, status.health_check_port, state, *reason.get(state, ()))


def register(group: Any, instance: str) -> None:
    """Have the group's load balancers send to an instance."""
    for target_group in groups_of(group):
        if instance not in target_group.targets:
            target_group.register([{"Id": instance, "Port": target_group.port}])


def deregister(group: Any, instance: str) -> float:
    """Have them stop; the seconds that old connections have until they are ended too."""
    left = [target_group for target_group in groups_of(group) if instance in target_group.targets]
    for target_group in left:
        target_group.deregister([{"Id": instance}])
    if Booted.report is None:
        return 0
    return max((float(one.attributes["deregistration_delay.timeout_seconds"]) for one in left), default=0)


def groups_of(group: Any) -> list[Any]:
    """Target groups that an Auto Scaling group fills; one may be gone before it."""
    found = group.autoscaling_backend.elbv2_backend.target_groups
    return [found[arn] for arn in group.target_group_arns if arn in found]


@correct(ELBv2Backend)
def delete_load_balancer(self: Any, arn: str) -> None:
    """Moto keeps the attribute and does not heed it."""
    found = self.load_balancers.get(arn)
    if found and found.attrs["deletion_protection.enabled"] == "true":
        message = f"Load balancer '{arn}' cannot be deleted because deletion protection is enabled"
        raise ELBClientError("OperationNotPermitted", message)
    delete(self, arn)
