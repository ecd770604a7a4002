"""CloudWatch alarms, an SNS topic and a dashboard for an EKS cluster."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import pulumi

from kube_ha.components.aws.alarms import (
    MINUTE,
    Alarm,
    NonZeroAlarm,
    RatioAlarm,
    create_alarm,
    create_dashboard,
    create_ratio_alarm,
    create_topic,
)
from kube_ha.monitoring import objectives, runbook
from kube_ha.platforms.registry import Cloud
from kube_ha.settings.plans.scenarios import Scenario, Tier

EKS: Final = "AWS/EKS"
"""CloudWatch namespace of the free metrics that EKS publishes for Kubernetes 1.28 and later."""

INSIGHTS: Final = "ContainerInsights"

STORAGE_BYTES: Final = 6 * 1024**3
"""Size of the etcd database at which the storage alarm fires.

An EKS cluster rejects writes when etcd exceeds 8 GB (EKS best practices guide). Provisioned control plane tiers have a
higher limit.
"""

MAX_ALARM_PERIOD_SECONDS: Final = 24 * 3600
"""Longest time window of the CloudWatch alarm for missing backups.

The alarm needs a window of two backup intervals. If the window would exceed this limit, kube-ha creates no alarm. With
rare backups, the alarm would fire on a new cluster before its first backup.
"""


@dataclass(frozen=True, kw_only=True)
class ClusterMonitoringArgs:
    region: str
    scenario: Scenario
    cluster_name: pulumi.Input[str]
    nodes: int
    container_insights: bool
    vault_name: pulumi.Input[str]
    first_backup_tier: Tier
    key_arn: pulumi.Input[str]
    emails: Sequence[str] = ()
    runbook_url: str = ""


class ClusterMonitoring(pulumi.ComponentResource):
    topic_arn: pulumi.Output[str]
    alarm_arns: Mapping[str, pulumi.Output[str]]
    """Map from alarm name suffix, such as `errors`, to alarm ARN."""

    def __init__(self, name: str, args: ClusterMonitoringArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:ClusterMonitoring", name, None, opts)
        self.name, self.args = name, args
        child = pulumi.ResourceOptions(parent=self)
        self.topic_arn = create_topic(name, args.key_arn, args.emails, child).arn
        shares = burn_rate_alarms(
            {"ClusterName": args.cluster_name}, objectives.managed_objective(Cloud.AWS, args.scenario)
        )
        self.alarm_arns = {
            **{
                suffix: create_alarm(f"{name}-{suffix}", self.with_link(suffix, alarm), self.topic_arn, child).arn
                for suffix, alarm in self.alarms()
            },
            **{
                suffix: create_ratio_alarm(f"{name}-{suffix}", self.with_link(suffix, share), self.topic_arn, child).arn
                for suffix, share in shares
            },
        }
        create_dashboard(name, args.region, self.graphs(), child)
        self.register_outputs({"topicArn": self.topic_arn})

    def with_link[AnyAlarm: (Alarm, RatioAlarm)](self, suffix: str, alarm: AnyAlarm) -> AnyAlarm:
        entry = runbook.alarm_entry("eks", suffix)
        return replace(alarm, description=runbook.with_link(alarm.description, self.args.runbook_url, entry))

    def alarms(self) -> Iterator[tuple[str, Alarm]]:
        cluster = {"ClusterName": self.args.cluster_name}
        yield "silent", no_requests_alarm(cluster)
        yield "storage", etcd_size_alarm(cluster)
        yield "unschedulable", unschedulable_pods_alarm(cluster)
        if self.args.container_insights:
            yield "nodes", node_count_alarm(cluster, self.args.nodes)
        if 2 * self.args.first_backup_tier.every.total_seconds() <= MAX_ALARM_PERIOD_SECONDS:
            yield "backup", missing_backup_alarm(self.args.vault_name, self.args.first_backup_tier)

    def graphs(self) -> dict[str, list[list[Any]]]:
        def cluster_metrics(namespace: str, *metrics: str) -> list[list[Any]]:
            return [[namespace, metric, "ClusterName", self.args.cluster_name] for metric in metrics]

        requests = cluster_metrics(
            EKS, "apiserver_request_total", "apiserver_request_total_5XX", "apiserver_request_total_429"
        )
        pending = cluster_metrics(EKS, "scheduler_pending_pods", "scheduler_pending_pods_UNSCHEDULABLE")
        graphs = {"Requests to the API": requests, "Pods that wait": pending}
        if self.args.container_insights:
            graphs["Nodes"] = cluster_metrics(INSIGHTS, "cluster_node_count", "cluster_failed_node_count")
        return graphs


def no_requests_alarm(cluster: dict[str, Any]) -> Alarm:
    """Return an alarm that fires when the Kubernetes API receives no requests.

    Kubelets send requests constantly. If the request count is zero, either the API is unreachable or EKS has stopped
    publishing metrics.
    """
    return Alarm(
        namespace=EKS,
        metric="apiserver_request_total",
        dimensions=cluster,
        statistic="Sum",
        comparison="LessThanThreshold",
        threshold=1,
        minutes=3,
        description="the API server is not serving requests",
    )


def burn_rate_alarms(cluster: dict[str, Any], objective: float) -> Iterator[tuple[str, RatioAlarm]]:
    """Yield (name suffix, alarm) for each burn rate alarm of the Kubernetes API.

    Such an alarm fires when failed requests use up the SLO's error budget too quickly. Failed watches count, but slow
    requests do not.
    """
    for burn in objectives.BURNS:
        yield (
            "errors" if burn is objectives.BURNS[0] else f"errors-{burn.long}",
            RatioAlarm(
                namespace=EKS,
                part="apiserver_request_total_5XX",
                whole="apiserver_request_total",
                dimensions=cluster,
                above=burn.threshold(objective),
                seconds=objectives.seconds(burn.long),
                description=objectives.alert_summary(burn, objective, fault=objectives.FAILED),
            ),
        )


def etcd_size_alarm(cluster: dict[str, Any]) -> Alarm:
    return NonZeroAlarm(
        namespace=EKS,
        metric="apiserver_storage_size_bytes",
        dimensions=cluster,
        threshold=STORAGE_BYTES,
        minutes=5,
        description=f"etcd stores {STORAGE_BYTES // 1024**3} GiB or more, and rejects writes when it is full",
    )


def unschedulable_pods_alarm(cluster: dict[str, Any]) -> Alarm:
    """Return an alarm that fires when pods have been unschedulable for ten minutes.

    Typical causes are too few nodes, or a zone outage while the other zones have no spare capacity.
    """
    return NonZeroAlarm(
        namespace=EKS,
        metric="scheduler_pending_pods_UNSCHEDULABLE",
        dimensions=cluster,
        minutes=10,
        description="pods have been unschedulable for ten minutes",
    )


def node_count_alarm(cluster: dict[str, Any], nodes: int) -> Alarm:
    return Alarm(
        namespace=INSIGHTS,
        metric="cluster_node_count",
        dimensions=cluster,
        statistic="Minimum",
        comparison="LessThanThreshold",
        threshold=nodes,
        minutes=10,
        description=f"fewer than {nodes} nodes for ten minutes: EKS has not replaced the missing nodes",
    )


def missing_backup_alarm(vault: pulumi.Input[str], tier: Tier) -> Alarm:
    """Return an alarm that fires when no backup completes within two backup intervals."""
    period = 2 * int(tier.every.total_seconds())
    return Alarm(
        namespace="AWS/Backup",
        metric="NumberOfBackupJobsCompleted",
        dimensions={"BackupVaultName": vault},
        statistic="Sum",
        comparison="LessThanThreshold",
        threshold=1,
        minutes=period // MINUTE,
        period=period,
        description=f"no backup of the cluster for {period // MINUTE} minutes: a restore would lose more"
        " data than planned",
    )
