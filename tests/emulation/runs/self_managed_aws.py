"""Emulated run for a self-managed control plane on AWS."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from kube_ha.cli.acceptance.steps import Operation
from kube_ha.platforms.registry import Cloud
from kube_ha.settings.plans.scenarios import Scenario
from kube_ha.settings.stack import Settings
from kube_ha.toolchain.machines import cloud_artifacts
from kube_ha.toolchain.platforms import host_platform
from tests.emulation.providers.aws.connection import ENDPOINT_VARIABLE, Aws
from tests.emulation.runs import coverage
from tests.emulation.runs.emulated_aws import EmulatedAws
from tests.emulation.runs.emulation import emulator
from tests.emulation.runs.inspection import Inspection
from tests.emulation.runs.pending_instances import put_in_service
from tests.emulation.runs.project import Project

MORE_MASTERS: Final[Mapping[Scenario, int]] = {Scenario.CRITICAL: 4, Scenario.PRODUCTION: 5}
"""Control plane node count that the change step sets, by scenario. Development always has one node."""

TEMPLATE: Final = ":LaunchTemplate"

SLOWER_ETCD: Final = {"heartbeatMs": 100, "electionMs": 1000}


@contextmanager
def scene(project: Project, settings: Settings) -> Iterator[SelfManagedAws]:
    prepare()
    log = project.folder / "emulator.log"
    with emulator(log) as url:
        yield SelfManagedAws(Aws(url, settings.region), {ENDPOINT_VARIABLE: url}, settings, log)


def prepare() -> None:
    """Download or build the artifacts that machines need, before the emulator starts.

    Raises:
        InstallMethodError: An artifact cannot be obtained.
    """
    cloud_artifacts.provide(Cloud.AWS, host_platform().architecture, substitutes=True)


class SelfManagedAws(EmulatedAws):
    kept: tuple[str, ...] = ("autoscaling/group:Group", "ebs/volume:Volume")
    """Replacing one of these resources would lose an etcd member, or all control plane nodes at once."""
    not_enforced: Sequence[str] = coverage.NOT_ENFORCED

    def __init__(self, aws: Aws, environment: Mapping[str, str], settings: Settings, log: Path) -> None:
        super().__init__(aws, environment, settings, log)
        masters = {"masters": MORE_MASTERS[settings.scenario]} if settings.scenario in MORE_MASTERS else {}
        balancer = {"loadBalancer": {"certificate": self.certificate()}} if settings.topology.load_balancer else {}
        self.changes: Mapping[str, Any] = {**masters, **balancer, "etcd": SLOWER_ETCD}

    def certificate(self) -> str:
        """Return the ARN of a new ACM certificate, which stands for a user's existing load balancer certificate."""
        return str(self.aws("acm", "request_certificate", DomainName="api.example.com")["CertificateArn"])

    def inspect(self) -> list[str]:
        if not self.settings.wait_for_machines:
            put_in_service(self.aws)
        zones = self.settings.topology.zones
        workers = sum(group.sizes(len(group.zones or zones))[0] for group in self.settings.workers)
        return Inspection(self.aws, self.settings.topology, workers)()

    def running(self) -> set[str]:
        groups = self.aws("autoscaling", "describe_auto_scaling_groups")["AutoScalingGroups"]
        return {instance["InstanceId"] for group in groups for instance in group["Instances"]}

    def describe_change(self, before: set[str], operations: Sequence[Operation]) -> str:
        rolling = ", ".join(op.name for op in operations if op.kind == "update" and op.type.endswith(TEMPLATE))
        summary = f"no group or volume replaced, all {len(before)} machines still run"
        return f"{summary}; machines that replace themselves one at a time under the cluster lock: {rolling or 'none'}"

    def unlock(self) -> Sequence[str]:
        for group in self.aws("autoscaling", "describe_auto_scaling_groups")["AutoScalingGroups"]:
            name = {"AutoScalingGroupName": group["AutoScalingGroupName"]}
            for hook in self.aws("autoscaling", "describe_lifecycle_hooks", **name)["LifecycleHooks"]:
                self.aws("autoscaling", "delete_lifecycle_hook", LifecycleHookName=hook["LifecycleHookName"], **name)
        for balancer in self.aws("elbv2", "describe_load_balancers")["LoadBalancers"]:
            attributes = [{"Key": "deletion_protection.enabled", "Value": "false"}]
            arn = balancer["LoadBalancerArn"]
            self.aws("elbv2", "modify_load_balancer_attributes", LoadBalancerArn=arn, Attributes=attributes)
        return ()

    def describe_retained(self) -> str:
        buckets = self.aws("s3", "list_buckets")["Buckets"]
        return f"{len(buckets)} bucket kept" if buckets else ""
