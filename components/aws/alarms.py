"""Alarms and graphs of CloudWatch: what every control plane on AWS says of itself with."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import pulumi
from pulumi_aws import cloudwatch, sns
from pulumi_aws.cloudwatch import MetricAlarm

MINUTE: Final = 60


@dataclass(frozen=True, kw_only=True)
class Alarm:
    """When a metric of AWS means that somebody should look."""

    namespace: str
    metric: str
    dimensions: Any
    statistic: str
    comparison: str
    threshold: float
    minutes: int
    """How long it has to be so."""
    period: int = MINUTE
    missing: str = "breaching"
    """How CloudWatch treats missing data."""
    says: str


@dataclass(frozen=True, kw_only=True)
class Excess(Alarm):
    """Of something that should not be there; no data is none of it."""

    statistic: str = "Maximum"
    comparison: str = "GreaterThanOrEqualToThreshold"
    threshold: float = 1
    missing: str = "notBreaching"


@dataclass(frozen=True, kw_only=True)
class Share:
    """When too much of what one metric counts is in another one, too."""

    namespace: str
    part: str
    whole: str
    dimensions: Any
    above: float
    seconds: int
    """How far it looks back: a week at most."""
    says: str


def topic(name: str, key_arn: pulumi.Input[str], emails: Sequence[str], opts: pulumi.ResourceOptions) -> sns.Topic:
    """The topic for alarms; each address has to confirm its subscription by mail."""
    made = sns.Topic(name, kms_master_key_id=key_arn, opts=opts)
    for email in emails:
        sns.TopicSubscription(
            f"{name}-{email}",
            topic=made.arn,
            protocol="email",
            endpoint=email,
            opts=pulumi.ResourceOptions(parent=made),
        )
    return made


def make(name: str, alarm: Alarm, topic_arn: pulumi.Input[str], opts: pulumi.ResourceOptions) -> MetricAlarm:
    """An alarm that says so on a topic, and when it is over."""
    return MetricAlarm(
        name,
        namespace=alarm.namespace,
        metric_name=alarm.metric,
        dimensions=alarm.dimensions,
        statistic=alarm.statistic,
        comparison_operator=alarm.comparison,
        threshold=alarm.threshold,
        period=alarm.period,
        evaluation_periods=alarm.minutes * MINUTE // alarm.period,
        treat_missing_data=alarm.missing,
        alarm_description=alarm.says,
        alarm_actions=[topic_arn],
        ok_actions=[topic_arn],
        opts=opts,
    )


def make_share(name: str, share: Share, topic_arn: pulumi.Input[str], opts: pulumi.ResourceOptions) -> MetricAlarm:
    """An alarm on a share, which looks at its whole window each time."""

    def counted(name: str, metric: str) -> cloudwatch.MetricAlarmMetricQueryArgs:
        sums = cloudwatch.MetricAlarmMetricQueryMetricArgs(
            namespace=share.namespace,
            metric_name=metric,
            dimensions=share.dimensions,
            period=share.seconds,
            stat="Sum",
        )
        return cloudwatch.MetricAlarmMetricQueryArgs(id=name, metric=sums, return_data=False)

    return MetricAlarm(
        name,
        metric_queries=[
            counted("part", share.part),
            counted("whole", share.whole),
            # A part that is not there is none.
            cloudwatch.MetricAlarmMetricQueryArgs(
                id="share", expression="FILL(part, 0) / whole", label="share", return_data=True
            ),
        ],
        comparison_operator="GreaterThanThreshold",
        threshold=share.above,
        evaluation_periods=1,
        treat_missing_data="notBreaching",
        alarm_description=share.says,
        alarm_actions=[topic_arn],
        ok_actions=[topic_arn],
        opts=opts,
    )


def dashboard(name: str, region: str, shown: Mapping[str, list[list[Any]]], opts: pulumi.ResourceOptions) -> None:
    """A graph for each title, of its metrics."""
    widgets = [graph(region, title, metrics, place) for place, (title, metrics) in enumerate(shown.items())]
    body = pulumi.Output.json_dumps({"widgets": widgets})
    cloudwatch.Dashboard(name, dashboard_name=name, dashboard_body=body, opts=opts)


def graph(region: str, title: str, metrics: list[list[Any]], place: int) -> dict[str, Any]:
    """A widget of a dashboard: two beside each other, in the order of their places."""
    return {
        "type": "metric",
        "x": 12 * (place % 2),
        "y": 6 * (place // 2),
        "width": 12,
        "height": 6,
        "properties": {"title": title, "region": region, "metrics": metrics, "stat": "Minimum", "period": MINUTE},
    }
