"""Alarms, dashboards, topics, log groups and what alarms guard, by the requests of CloudWatch, SNS, Logs and ARC."""

import json
from typing import Final

from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.plugins.aws.kind import Kind, Made, Properties, Request, again, by_id, names, pick, tag_list

ALARM: Final = (
    "alarmDescription alarmActions comparisonOperator evaluationPeriods metricName namespace period statistic threshold"
    " treatMissingData"
)
HOUR: Final = 3600
DAY: Final = 24 * HOUR
WEEK: Final = 7 * DAY
PRACTICE: Final = "allowedWindows blockedDates blockedWindows blockingAlarms outcomeAlarms"


def pairs(dimensions: Properties) -> list[Properties]:
    return [{"Name": name, "Value": value} for name, value in dimensions.items()]


def query_of(query: Properties) -> Properties:
    """One of a metric math alarm's."""
    metric = query.get("metric")
    known = pick(query, "id expression label returnData")
    if not metric:
        return known
    counted = {**pick(metric, "namespace metricName"), "Dimensions": pairs(metric["dimensions"])}
    return {**known, "MetricStat": {"Metric": counted, **pick(metric, "period stat")}}


def put_alarm(aws: Aws, request: Request) -> Made:
    given = request.inputs
    queries = given.get("metricQueries", [])
    watched = [given, *(query["metric"] for query in queries if query.get("metric"))]
    for period in (one["period"] for one in watched if "period" in one):
        if period * given["evaluationPeriods"] > (DAY if period < HOUR else WEEK):
            raise ValueError("period x evaluationPeriods: an alarm looks back a day at most, or a week by the hour")
    aws(
        "cloudwatch",
        "put_metric_alarm",
        AlarmName=given["name"],
        OKActions=given.get("okActions"),
        Dimensions=pairs(given["dimensions"]) if "dimensions" in given else None,
        Metrics=[query_of(query) for query in queries] or None,
        **pick(given, ALARM),
        Tags=tag_list(request.tags),
    )
    (made,) = find_alarm(aws, given["name"], {})
    return Made(given["name"], {"arn": made["AlarmArn"]})


find_alarm = by_id("cloudwatch", "describe_alarms", "AlarmNames", "MetricAlarms")


def put_dashboard(aws: Aws, request: Request) -> Made:
    given = request.inputs
    json.loads(given["dashboardBody"])
    aws("cloudwatch", "put_dashboard", **pick(given, "dashboardName dashboardBody"))
    return Made(given["dashboardName"])


def make_topic(aws: Aws, request: Request) -> Made:
    given = request.inputs
    made = aws(
        "sns",
        "create_topic",
        Name=given["name"],
        Attributes={"KmsMasterKeyId": given["kmsMasterKeyId"]},
        Tags=tag_list(request.tags),
    )
    return Made(made["TopicArn"], {"arn": made["TopicArn"]})


def make_log_group(aws: Aws, request: Request) -> Made:
    given = request.inputs
    aws("logs", "create_log_group", logGroupName=given["name"], kmsKeyId=given["kmsKeyId"], tags=dict(request.tags))
    aws("logs", "put_retention_policy", logGroupName=given["name"], retentionInDays=given["retentionInDays"])
    (made,) = find_log_group(aws, given["name"], {})
    return Made(given["name"], {"arn": made["arn"].removesuffix(":*")})


find_log_group = by_id("logs", "describe_log_groups", "logGroupNamePrefix", "logGroups")


def check_autoshift(aws: Aws, request: Request) -> Made:
    """Two requests: the practice runs, without which there is no autoshift, and the switch."""
    given = request.inputs
    named = {"resourceIdentifier": given["resourceArn"]}
    runs = {name: given[name] for name in PRACTICE.split() if name in given}
    for alarm in (*runs["outcomeAlarms"], *runs.get("blockingAlarms", ())):
        if not find_alarm(aws, alarm["alarmIdentifier"].rpartition(":")[2], {}):
            raise ValueError(f"{alarm['alarmIdentifier']}: there is no such alarm")
    aws.check("arc-zonal-shift", "create_practice_run_configuration", **named, **runs)
    status = given["zonalAutoshiftStatus"]
    aws.check("arc-zonal-shift", "update_zonal_autoshift_configuration", **named, zonalAutoshiftStatus=status)
    return Made(given["resourceArn"])


KINDS: Final = {
    "aws:arczonalshift/zonalAutoshiftConfiguration:ZonalAutoshiftConfiguration": Kind(
        inputs=names(f"{PRACTICE} resourceArn zonalAutoshiftStatus"), create=check_autoshift, emulated=False
    ),
    "aws:cloudwatch/metricAlarm:MetricAlarm": Kind(
        inputs=names(f"{ALARM} name okActions dimensions metricQueries tags"),
        named="name",
        replaces=names("name tags"),
        create=put_alarm,
        update=again(put_alarm),
        find=find_alarm,
        delete=by_id("cloudwatch", "delete_alarms", "AlarmNames"),
    ),
    "aws:cloudwatch/dashboard:Dashboard": Kind(
        inputs=names("dashboardName dashboardBody"),
        replaces=names("dashboardName"),
        create=put_dashboard,
        update=again(put_dashboard),
        find=by_id("cloudwatch", "get_dashboard", "DashboardName"),
        delete=by_id("cloudwatch", "delete_dashboards", "DashboardNames"),
    ),
    "aws:sns/topic:Topic": Kind(
        inputs=names("name kmsMasterKeyId tags"),
        named="name",
        create=make_topic,
        find=by_id("sns", "get_topic_attributes", "TopicArn"),
        delete=by_id("sns", "delete_topic", "TopicArn"),
    ),
    "aws:cloudwatch/logGroup:LogGroup": Kind(
        inputs=names("name kmsKeyId retentionInDays tags skipDestroy"),
        named="name",
        create=make_log_group,
        find=find_log_group,
        delete=by_id("logs", "delete_log_group", "logGroupName"),
    ),
}
