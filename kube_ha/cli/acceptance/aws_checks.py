"""The checks of a self-managed cluster on AWS. They inject faults through the EC2 API."""

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Final

from kube_ha.cli.acceptance.application import Application
from kube_ha.cli.acceptance.cluster import WAIT_SECONDS
from kube_ha.cli.acceptance.cluster_checks import ClusterChecks
from kube_ha.cli.acceptance.engine import RecordingEngine
from kube_ha.cli.acceptance.steps import CheckError, Step, check_step
from kube_ha.cli.acceptance.traffic import traffic
from kube_ha.cli.clouds.aws import session, status
from kube_ha.cli.status.assess import WORKER, find_instance
from kube_ha.cli.status.model import Instance, Observations
from kube_ha.components.aws.policies import MACHINE_TAG
from kube_ha.drills.clouds import aws_cut
from kube_ha.node.kubernetes.api import nodes
from kube_ha.operations.base.refused import RefusedError
from kube_ha.settings.stack import Settings

CUT_SECONDS: Final = 30.0
"""Duration of the zone's outage. It is long enough for the load balancer to notice."""
CONSOLE_LINES: Final = 30


class SelfManagedAwsChecks(ClusterChecks):
    kept: tuple[str, ...] = ("autoscaling/group:Group", "ebs/volume:Volume")
    """Replacing one of these resources would lose an etcd member, or all control plane nodes at once."""
    not_tested: Sequence[str] = (
        "upgrades and restores",
        "exact failover times: `kube-ha drill` measures them from a machine in the cluster's network",
    )

    def __init__(self, engine: RecordingEngine) -> None:
        super().__init__(engine)
        self.aws = session.for_stack(engine)
        self.has_failover = len(self.settings.topology.masters) > 1

    @staticmethod
    def changes_for(settings: Settings) -> Mapping[str, Any]:
        """Add workers, and change etcd's timing, which replaces the machines that run etcd."""
        etcd = settings.etcd.model_dump(mode="json", by_alias=True, exclude_unset=True)
        timing = {"heartbeatMs": 100, "electionMs": 1100 if settings.etcd.election_ms == 1000 else 1000}
        return {"etcd": {**etcd, **timing}, **ClusterChecks.changes_for(settings)}

    def call(self, service: str, operation: str, **request: Any) -> Any:
        with session.explain_errors(self.aws.profile):
            return getattr(self.aws.client(service), operation)(**request)

    def close(self) -> None:
        super().close()
        # The network ACL of an interrupted check would block the deletion of the VPC.
        with session.explain_errors(self.aws.profile):
            aws_cut.heal(self.aws.client("ec2"), self.engine.stack)

    def diagnose(self) -> str:
        consoles = []
        with suppress(RefusedError):
            for instance in status.instances(self.aws, self.engine.resources()):
                lines = status.console(self.aws, instance.id).splitlines()[-CONSOLE_LINES:]
                consoles += [f"console of {instance.machine or instance.role} ({instance.id}):", *lines]
        return "\n".join(consoles)

    def after_create(self) -> Iterator[Step]:
        yield from super().after_create()
        yield self.check_replacement()
        if self.has_failover:
            yield self.check_zone_outage()

    def around_change(self, change: Callable[[], Step]) -> Iterator[Step]:
        before = control_plane_ids(self.cluster.wait_until_settled("the cluster is healthy"))
        with traffic(self.cluster, has_failover=self.has_failover) as clients:
            yield change()
            started = time.monotonic()
            rolled = self.cluster.wait_until_settled("all machines have the new settings", WAIT_SECONDS * len(before))
        if not (replaced := before - control_plane_ids(rolled)):
            raise CheckError("the changed settings replaced no machine")
        yield check_step("roll", started, f"{len(replaced)} of {len(before)} machines replaced; {clients.summary}")
        if "workers" in self.changes:
            yield from self.check_application()

    def check_replacement(self) -> Step:
        """Terminate the etcd leader's instance, and check that its replacement has the same volume."""
        started, leader = time.monotonic(), self.leader()
        volumes = self.data_volumes(leader.id)
        with traffic(self.cluster, has_failover=self.has_failover) as clients:
            self.call("ec2", "terminate_instances", InstanceIds=[leader.id])
            observed = self.cluster.wait_until_settled(f"instance {leader.id} is replaced", gone=leader.id)
        successors = [instance for instance in control_plane_ids(observed) if self.data_volumes(instance) == volumes]
        if not volumes or not successors:
            raise CheckError(f"no instance took over the data volumes of {leader.id}: {', '.join(volumes) or 'none'}")
        summary = f"{successors[0]} replaced the etcd leader {leader.id} and kept its volume; {clients.summary}"
        return check_step("replacement", started, summary)

    def check_zone_outage(self) -> Step:
        started, zone, ec2 = time.monotonic(), self.leader().zone, self.aws.client("ec2")
        with traffic(self.cluster, has_failover=True) as clients, session.explain_errors(self.aws.profile):
            aws_cut.cut(ec2, self.engine.stack, zone)
            self.cluster.pause(CUT_SECONDS)
            aws_cut.heal(ec2, self.engine.stack)
            self.cluster.wait_until_settled(f"the cluster has recovered from the outage of {zone}")
        summary = f"{zone}, with the etcd leader, was cut off for {CUT_SECONDS:.0f} s; {clients.summary}"
        return check_step("zone outage", started, summary)

    def leader(self) -> Instance:
        """Return the instance that most recently reported that it leads etcd."""
        observed = self.cluster.wait_until_settled("the cluster is healthy")
        beats = observed.heartbeats
        name = max(beats, key=lambda name: (bool((etcd := beats[name].etcd) and etcd.leader), beats[name].time))
        if (instance := find_instance(observed, name)) is None:
            raise CheckError(f"the etcd leader {name} has no instance")
        return instance

    def data_volumes(self, instance_id: str) -> set[str]:
        filters = [
            {"Name": "attachment.instance-id", "Values": [instance_id]},
            {"Name": "tag-key", "Values": [MACHINE_TAG]},
        ]
        return {volume["VolumeId"] for volume in self.call("ec2", "describe_volumes", Filters=filters)["Volumes"]}

    def disturb(self, application: Application) -> Iterator[Step]:
        yield from super().disturb(application)
        for title, event in (("scale-in", self.scale_in), ("power loss", self.cut_power)):
            stopped = nodes.instance(application.node)
            yield self.move(application, title, partial(event, stopped))
            self.cluster.wait_until_settled(f"worker {stopped} is replaced", gone=stopped)
        yield self.check_registration(application)

    def scale_in(self, instance_id: str) -> None:
        """Terminate a worker through its group. The worker must drain itself and complete its lifecycle hook."""
        request = {"InstanceId": instance_id, "ShouldDecrementDesiredCapacity": False}
        self.call("autoscaling", "terminate_instance_in_auto_scaling_group", **request)

    def cut_power(self, instance_id: str) -> None:
        self.call("ec2", "stop_instances", InstanceIds=[instance_id], SkipOsShutdown=True)

    def check_registration(self, application: Application) -> Step:
        """Delete the Node of the worker that does not run the application, and wait until it registers again."""
        started = time.monotonic()
        application.wait_for_workers()
        deleted = next(node for node in application.workers() if nodes.name(node) != nodes.name(application.node))
        self.cluster.kubectl.run("delete", "node", nodes.name(deleted))

        def obstacle() -> str:
            return "" if nodes.instance(deleted) in map(nodes.instance, application.workers()) else "it has no Node"

        self.cluster.wait(f"worker {nodes.instance(deleted)} has registered again", obstacle)
        return check_step("deleted Node", started, f"worker {nodes.instance(deleted)} registered again")


def control_plane_ids(observed: Observations) -> set[str]:
    return {instance.id for instance in observed.instances or () if instance.role != WORKER}
