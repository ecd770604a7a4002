"""Monitoring of an EKS cluster: alarms that fire in minutes, a topic to hear them, a dashboard."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import pulumi

from kube_ha.components.aws.alarms import MINUTE, Alarm, Excess, Share, dashboard, make, make_share, topic
from kube_ha.components.registry import Cloud
from kube_ha.control_plane.scenarios import Scenario, Tier
from kube_ha.monitoring import objectives

EKS: Final = "AWS/EKS"
"""Metrics that EKS gives of every cluster from version 1.28 on, free of charge."""

INSIGHTS: Final = "ContainerInsights"

STORAGE_BYTES: Final = 6 * 1024**3
"""Under the 8 GB that EKS' best-practices guide names as etcd's limit, above which the cluster takes no more writes;
provisioned tiers allow more."""

LONGEST_SECONDS: Final = 24 * 3600
"""A new cluster has no backup for as long as its alarm looks back."""


@dataclass(frozen=True, kw_only=True)
class ClusterMonitoringArgs:
    """The monitored resources."""

    region: str
    scenario: Scenario
    cluster_name: pulumi.Input[str]
    nodes: int
    container_insights: bool
    vault_name: pulumi.Input[str]
    first_backup_tier: Tier
    key_arn: pulumi.Input[str]
    emails: Sequence[str] = ()
    """The recipients of alarms, beside those who subscribe by themselves."""


class ClusterMonitoring(pulumi.ComponentResource):
    """Every alarm sends to one topic; people and pagers subscribe to it."""

    topic_arn: pulumi.Output[str]
    alarm_arns: Mapping[str, pulumi.Output[str]]
    """By what the alarms are about: `errors`."""

    def __init__(self, name: str, args: ClusterMonitoringArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        super().__init__("kube-ha:aws:ClusterMonitoring", name, None, opts)
        self.name, self.args = name, args
        child = pulumi.ResourceOptions(parent=self)
        self.topic_arn = topic(name, args.key_arn, args.emails, child).arn
        shares = burning({"ClusterName": args.cluster_name}, objectives.of_managed(Cloud.AWS, args.scenario))
        self.alarm_arns = {
            **{suffix: make(f"{name}-{suffix}", alarm, self.topic_arn, child).arn for suffix, alarm in self.alarms()},
            **{suffix: make_share(f"{name}-{suffix}", share, self.topic_arn, child).arn for suffix, share in shares},
        }
        dashboard(name, args.region, self.graphs(), child)
        self.register_outputs({"topicArn": self.topic_arn})

    def alarms(self) -> Iterator[tuple[str, Alarm]]:
        cluster = {"ClusterName": self.args.cluster_name}
        yield "silent", silent(cluster)
        yield "storage", nearly_full(cluster)
        yield "unschedulable", unschedulable(cluster)
        if self.args.container_insights:
            yield "nodes", short_of_nodes(cluster, self.args.nodes)
        if 2 * self.args.first_backup_tier.every.total_seconds() <= LONGEST_SECONDS:
            yield "backup", no_backup(self.args.vault_name, self.args.first_backup_tier)

    def graphs(self) -> dict[str, list[list[Any]]]:
        def of(namespace: str, *metrics: str) -> list[list[Any]]:
            return [[namespace, metric, "ClusterName", self.args.cluster_name] for metric in metrics]

        requests = of(EKS, "apiserver_request_total", "apiserver_request_total_5XX", "apiserver_request_total_429")
        pending = of(EKS, "scheduler_pending_pods", "scheduler_pending_pods_UNSCHEDULABLE")
        shown = {"Requests to the API": requests, "Pods that wait": pending}
        if self.args.container_insights:
            shown["Nodes"] = of(INSIGHTS, "cluster_node_count", "cluster_failed_node_count")
        return shown


def silent(cluster: dict[str, Any]) -> Alarm:
    """No request at all: kubelets alone make some each second, so nobody reaches the API, or EKS does not count."""
    return Alarm(
        namespace=EKS,
        metric="apiserver_request_total",
        dimensions=cluster,
        statistic="Sum",
        comparison="LessThanThreshold",
        threshold=1,
        minutes=3,
        says="the API of the cluster takes no requests",
    )


def burning(cluster: dict[str, Any], objective: float) -> Iterator[tuple[str, Share]]:
    """The SLO's, as far as EKS counts: requests that failed, watches among them, and not those that took long."""
    for burn in objectives.BURNS:
        yield (
            "errors" if burn is objectives.BURNS[0] else f"errors-{burn.long}",
            Share(
                namespace=EKS,
                part="apiserver_request_total_5XX",
                whole="apiserver_request_total",
                dimensions=cluster,
                above=burn.allowed(objective),
                seconds=objectives.seconds(burn.long),
                says=objectives.says(burn, objective, fault=objectives.FAILED),
            ),
        )


def nearly_full(cluster: dict[str, Any]) -> Alarm:
    """An etcd that will take no more writes."""
    return Excess(
        namespace=EKS,
        metric="apiserver_storage_size_bytes",
        dimensions=cluster,
        threshold=STORAGE_BYTES,
        minutes=5,
        says=f"the cluster's objects take {STORAGE_BYTES // 1024**3} GiB or more: at its limit it takes no writes",
    )


def unschedulable(cluster: dict[str, Any]) -> Alarm:
    """Pods that find no place: too few nodes, or a zone is gone and the others have no room."""
    return Excess(
        namespace=EKS,
        metric="scheduler_pending_pods_UNSCHEDULABLE",
        dimensions=cluster,
        minutes=10,
        says="pods find no node for ten minutes",
    )


def short_of_nodes(cluster: dict[str, Any], nodes: int) -> Alarm:
    """A node that is gone and does not come back."""
    return Alarm(
        namespace=INSIGHTS,
        metric="cluster_node_count",
        dimensions=cluster,
        statistic="Minimum",
        comparison="LessThanThreshold",
        threshold=nodes,
        minutes=10,
        says=f"fewer than {nodes} nodes for ten minutes: EKS does not replace what is gone",
    )


def no_backup(vault: pulumi.Input[str], tier: Tier) -> Alarm:
    """None was completed in twice the time in which one should."""
    twice = 2 * int(tier.every.total_seconds())
    return Alarm(
        namespace="AWS/Backup",
        metric="NumberOfBackupJobsCompleted",
        dimensions={"BackupVaultName": vault},
        statistic="Sum",
        comparison="LessThanThreshold",
        threshold=1,
        minutes=twice // MINUTE,
        period=twice,
        says=f"no backup of the cluster for {twice // MINUTE} minutes: a restore would lose more than it should",
    )
