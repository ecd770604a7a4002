"""CloudWatch alarms, an SNS topic and a dashboard for a self-managed control plane."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import pulumi
from pulumi_aws import s3

from kube_ha.components.aws.alarms import MINUTE, Alarm, Excess, dashboard, make, topic
from kube_ha.components.aws.policies import METRICS_NAMESPACE
from kube_ha.components.aws.self_managed.load_balancer import LoadBalancer
from kube_ha.components.aws.self_managed.machines import MachineGroup
from kube_ha.components.aws.self_managed.worker_group import JOIN_SECONDS, WorkerGroup
from kube_ha.control_plane.topology import Topology

CERTIFICATE_DAYS: Final = 30
"""Alarm threshold for the remaining validity of a certificate.

Leaf certificates last one year and are renewed with a third left. At 30 days, renewal has failed for three months.
"""

CONCERN_MINUTES: Final = 30
"""Time for which a warning must last to raise an alarm.

Failed tasks are retried every minute. The result of a restore drill stays for an hour, until the next drill.
"""


@dataclass(frozen=True, kw_only=True)
class MonitoringArgs:
    region: str
    topology: Topology
    groups: Sequence[MachineGroup]
    workers: Sequence[WorkerGroup]
    load_balancer: LoadBalancer | None
    bucket: pulumi.Input[str]
    snapshots_prefix: pulumi.Input[str]
    key_arn: pulumi.Input[str]
    emails: Sequence[str] = ()


class Monitoring(pulumi.ComponentResource):
    """Alarms and a dashboard for a self-managed control plane. All alarms notify one SNS topic."""

    topic_arn: pulumi.Output[str]

    def __init__(self, name: str, args: MonitoringArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:Monitoring", name, None, opts)
        self.name, self.args = name, args
        self.child = pulumi.ResourceOptions(parent=self)
        self.topic_arn = topic(name, args.key_arn, args.emails, self.child).arn
        for group in args.groups:
            self.alarms_of_group(group)
        for workers in filter(lambda workers: workers.count, args.workers):
            self.alarm(f"{workers.name}-short", short(workers))
        if args.load_balancer:
            self.alarm(f"{name}-targets", unhealthy(args.load_balancer, len(args.topology.masters)))
        self.alarm(f"{name}-unavailable", unavailable(name, args.load_balancer))
        self.alarm(f"{name}-snapshot", self.snapshot_is_old())
        self.alarm(f"{name}-agents", unwell(name))
        self.alarm(f"{name}-certificates", near_its_end(name))
        self.alarm(f"{name}-concerns", concerned(name))
        self.alarm(f"{name}-outage", outage(name))
        dashboard(name, args.region, self.graphs(), self.child)
        self.register_outputs({"topicArn": self.topic_arn})

    def alarms_of_group(self, group: MachineGroup) -> None:
        self.alarm(f"{group.name}-short", short(group))
        self.alarm(f"{group.name}-check", failed_check(group))
        if group.volume_id is not None:
            self.alarm(f"{group.name}-volume", stalled(group.name, group.volume_id))

    def snapshot_is_old(self) -> Alarm:
        """Create an S3 request metric, and return an alarm for two snapshot intervals without an upload."""
        upload_metric = s3.BucketMetric(
            f"{self.name}-snapshots",
            bucket=self.args.bucket,
            name="snapshots",
            filter=s3.BucketMetricFilterArgs(prefix=self.args.snapshots_prefix),
            opts=self.child,
        )
        period = 2 * int(self.args.topology.snapshots.interval.total_seconds())
        return Alarm(
            namespace="AWS/S3",
            metric="PutRequests",
            dimensions={"BucketName": upload_metric.bucket, "FilterId": upload_metric.name},
            statistic="Sum",
            comparison="LessThanThreshold",
            threshold=1,
            minutes=period // MINUTE,
            period=period,
            says=f"no snapshot of etcd for {period // MINUTE} minutes: a restore would lose more than it should",
        )

    def alarm(self, name: str, alarm: Alarm) -> None:
        make(name, alarm, self.topic_arn, self.child)

    def graphs(self) -> dict[str, list[list[Any]]]:
        graphs = {
            "Machines in service": in_service(self.args.groups),
            "Agents that are not well": of_agents("Unwell", self.name),
            "What agents want people to know": of_agents("Concerns", self.name),
            "Days until the first certificate ends": of_agents("CertificateDays", self.name),
        }
        if self.args.load_balancer:
            graphs["Control plane nodes behind the load balancer"] = metrics_of_targets(self.args.load_balancer)
        return graphs


def unhealthy(balancer: LoadBalancer, masters: int) -> Alarm:
    """Return an alarm for a control plane node that fails the load balancer's health check for three minutes."""
    description = f"fewer than {masters} control plane nodes answer /readyz: one more loss may be an outage"
    return fewer_serve(balancer, masters, "Minimum", 3, description)


def unavailable(cluster: str, balancer: LoadBalancer | None) -> Alarm:
    """Return an alarm that fires when no API server is ready, for example because etcd has no leader.

    The alarm uses the load balancer's health checks, or the agents' metrics if the stack has no load balancer.
    """
    description = "no control plane node is ready: the API is down, or etcd has no leader"
    if balancer is None:
        alarm = said_by_agents(cluster, "Unwell", 3, description, missing="breaching")
        return replace(alarm, statistic="Minimum")
    return fewer_serve(balancer, 1, "Maximum", 2, description)


def fewer_serve(balancer: LoadBalancer, masters: int, statistic: str, minutes: int, says: str) -> Alarm:
    """Return an alarm that fires when the load balancer has fewer than `min_healthy` healthy targets."""
    return Alarm(
        namespace="AWS/NetworkELB",
        metric="HealthyHostCount",
        dimensions=balancer.dimensions,
        statistic=statistic,
        comparison="LessThanThreshold",
        threshold=masters,
        minutes=minutes,
        says=says,
    )


def short(group: MachineGroup | WorkerGroup) -> Alarm:
    """Return an alarm for a group that cannot replace a machine: no capacity, a bad template or an exhausted quota."""
    return Alarm(
        namespace="AWS/AutoScaling",
        metric="GroupInServiceInstances",
        dimensions={"AutoScalingGroupName": group.group_name},
        statistic="Minimum",
        comparison="LessThanThreshold",
        threshold=group.count,
        # A worker is in service only after its Node is Ready.
        minutes=JOIN_SECONDS // 60 if isinstance(group, WorkerGroup) else 5,
        says=f"{group.name} has fewer than {group.count} machines and does not get them back by itself",
    )


def failed_check(group: MachineGroup) -> Alarm:
    """Return an alarm for a failed EC2 status check. The Auto Scaling group replaces the machine."""
    return Excess(
        namespace="AWS/EC2",
        metric="StatusCheckFailed",
        dimensions={"AutoScalingGroupName": group.group_name},
        minutes=3,
        # The metric has no data while a machine is being replaced.
        missing="notBreaching",
        says=f"a machine of {group.name} fails EC2's status check",
    )


def stalled(machine: str, volume: pulumi.Input[str]) -> Alarm:
    return Excess(
        namespace="AWS/EBS",
        metric="VolumeStalledIOCheck",
        dimensions={"VolumeId": volume},
        minutes=2,
        says=f"the volume of {machine} has stopped answering",
    )


def said_by_agents(cluster: str, metric: str, minutes: int, says: str, *, missing: str = "notBreaching") -> Alarm:
    """Return an alarm on a problem count that agents publish. `unhealthy_agents_alarm` covers missing data."""
    return Excess(
        namespace=METRICS_NAMESPACE,
        metric=metric,
        dimensions={"Cluster": cluster},
        minutes=minutes,
        missing=missing,
        says=says,
    )


def unwell(cluster: str) -> Alarm:
    """Return an alarm for agents that stay unhealthy, for example because an etcd member cannot join."""
    description = "a machine's agent is not well for ten minutes, or no agent speaks"
    return said_by_agents(cluster, "Unwell", 10, description, missing="breaching")


def near_its_end(cluster: str) -> Alarm:
    """Return an alarm for a certificate whose renewal is overdue. The agents' metrics identify the certificate."""
    return Alarm(
        namespace=METRICS_NAMESPACE,
        metric="CertificateDays",
        dimensions={"Cluster": cluster},
        statistic="Minimum",
        comparison="LessThanThreshold",
        threshold=CERTIFICATE_DAYS,
        minutes=10,
        # `unhealthy_agents_alarm` covers missing data.
        missing="notBreaching",
        says=f"a certificate of a machine ends in less than {CERTIFICATE_DAYS} days, and should have been renewed",
    )


def concerned(cluster: str) -> Alarm:
    """Return an alarm for agent warnings, such as a failed restore drill, failed snapshots or clock skew.

    These problems do not make a machine unready, and they need an operator to fix them.
    """
    description = (
        "a machine's agent has a concern, such as a snapshot that could not be restored; its status says which"
    )
    return said_by_agents(cluster, "Concerns", CONCERN_MINUTES, description)


def outage(cluster: str) -> Alarm:
    """Return an alarm for in-cluster outages that users can cause: no controller leader, no DNS or no Services."""
    description = "controllers, the name service or Services of the cluster do not work; a machine's status says why"
    return said_by_agents(cluster, "Outages", 2, description)


def of_agents(metric: str, cluster: str) -> list[list[Any]]:
    """Return a dashboard series with the worst value of all agents: the maximum, or the minimum for days left."""
    return [
        [
            METRICS_NAMESPACE,
            metric,
            "Cluster",
            cluster,
            {"stat": "Minimum" if metric == "CertificateDays" else "Maximum"},
        ]
    ]


def in_service(groups: Sequence[MachineGroup]) -> list[list[Any]]:
    return [
        ["AWS/AutoScaling", "GroupInServiceInstances", "AutoScalingGroupName", group.group_name] for group in groups
    ]


def metrics_of_targets(balancer: LoadBalancer) -> list[list[Any]]:
    names = [
        "LoadBalancer",
        balancer.dimensions.apply(lambda dimensions: dimensions["LoadBalancer"]),
        "TargetGroup",
        balancer.dimensions.apply(lambda dimensions: dimensions["TargetGroup"]),
    ]
    return [["AWS/NetworkELB", metric, *names] for metric in ("HealthyHostCount", "UnHealthyHostCount")]
