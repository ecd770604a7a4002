"""Mock monitoring resources: CloudWatch alarms, dashboards and log groups, SNS topics, and zonal autoshift."""

import json
from typing import Final

from tests.emulation.providers.aws.connection import Aws
from tests.emulation.providers.aws.kind import (
    Created,
    Kind,
    Properties,
    Request,
    by_id,
    name_set,
    pick,
    tag_list,
    update_by_create,
)

ALARM: Final = (
    "alarmDescription alarmActions comparisonOperator evaluationPeriods metricName namespace period statistic threshold"
    " treatMissingData"
)
HOUR: Final = 3600
DAY: Final = 24 * HOUR
WEEK: Final = 7 * DAY
PRACTICE: Final = "allowedWindows blockedDates blockedWindows blockingAlarms outcomeAlarms"


def dimension_list(dimensions: Properties) -> list[Properties]:
    return [{"Name": name, "Value": value} for name, value in dimensions.items()]


def to_api_query(query: Properties) -> Properties:
    metric = query.get("metric")
    common = pick(query, "id expression label period returnData")
    if not metric:
        return common
    metric_identity = {**pick(metric, "namespace metricName"), "Dimensions": dimension_list(metric["dimensions"])}
    return {**common, "MetricStat": {"Metric": metric_identity, **pick(metric, "period stat")}}


def put_alarm(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    queries = inputs.get("metricQueries", [])
    metrics = [inputs, *(query["metric"] for query in queries if query.get("metric"))]
    for period in (metric["period"] for metric in metrics if "period" in metric):
        if period * inputs["evaluationPeriods"] > (DAY if period < HOUR else WEEK):
            raise ValueError(
                "period x evaluationPeriods: must be at most one day, or one week if the period is an hour or longer"
            )
    aws(
        "cloudwatch",
        "put_metric_alarm",
        AlarmName=inputs["name"],
        OKActions=inputs.get("okActions"),
        Dimensions=dimension_list(inputs["dimensions"]) if "dimensions" in inputs else None,
        Metrics=[to_api_query(query) for query in queries] or None,
        **pick(inputs, ALARM),
        Tags=tag_list(request.tags),
    )
    (created,) = find_alarm(aws, inputs["name"], {})
    return Created(inputs["name"], {"arn": created["AlarmArn"]})


find_alarm = by_id("cloudwatch", "describe_alarms", "AlarmNames", "MetricAlarms")


def put_dashboard(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    json.loads(inputs["dashboardBody"])
    aws("cloudwatch", "put_dashboard", **pick(inputs, "dashboardName dashboardBody"))
    return Created(inputs["dashboardName"])


def create_topic(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    created = aws(
        "sns",
        "create_topic",
        Name=inputs["name"],
        Attributes={"KmsMasterKeyId": inputs["kmsMasterKeyId"]},
        Tags=tag_list(request.tags),
    )
    return Created(created["TopicArn"], {"arn": created["TopicArn"]})


def create_log_group(aws: Aws, request: Request) -> Created:
    inputs = request.inputs
    aws("logs", "create_log_group", logGroupName=inputs["name"], kmsKeyId=inputs["kmsKeyId"], tags=dict(request.tags))
    aws("logs", "put_retention_policy", logGroupName=inputs["name"], retentionInDays=inputs["retentionInDays"])
    (created,) = find_log_group(aws, inputs["name"], {})
    return Created(inputs["name"], {"arn": created["arn"].removesuffix(":*")})


find_log_group = by_id("logs", "describe_log_groups", "logGroupNamePrefix", "logGroups")


def delete_log_group(aws: Aws, resource_id: str, state: Properties) -> None:
    if not state.get("skipDestroy"):
        aws("logs", "delete_log_group", logGroupName=resource_id)


def check_autoshift(aws: Aws, request: Request) -> Created:
    """Validate both requests for zonal autoshift: the required practice run configuration, and the autoshift status."""
    inputs = request.inputs
    resource = {"resourceIdentifier": inputs["resourceArn"]}
    practice_run = {name: inputs[name] for name in PRACTICE.split() if name in inputs}
    for alarm in (*practice_run["outcomeAlarms"], *practice_run.get("blockingAlarms", ())):
        if not find_alarm(aws, alarm["alarmIdentifier"].rpartition(":")[2], {}):
            raise ValueError(f"{alarm['alarmIdentifier']}: alarm not found")
    aws.check("arc-zonal-shift", "create_practice_run_configuration", **resource, **practice_run)
    status = inputs["zonalAutoshiftStatus"]
    aws.check("arc-zonal-shift", "update_zonal_autoshift_configuration", **resource, zonalAutoshiftStatus=status)
    return Created(inputs["resourceArn"])


KINDS: Final = {
    "aws:arczonalshift/zonalAutoshiftConfiguration:ZonalAutoshiftConfiguration": Kind(
        inputs=name_set(f"{PRACTICE} resourceArn zonalAutoshiftStatus"), create=check_autoshift, emulated=False
    ),
    "aws:cloudwatch/metricAlarm:MetricAlarm": Kind(
        inputs=name_set(f"{ALARM} name okActions dimensions metricQueries tags"),
        name_property="name",
        replaces=name_set("name"),
        create=put_alarm,
        update=update_by_create(put_alarm),
        find=find_alarm,
        delete=by_id("cloudwatch", "delete_alarms", "AlarmNames"),
    ),
    "aws:cloudwatch/dashboard:Dashboard": Kind(
        inputs=name_set("dashboardName dashboardBody"),
        replaces=name_set("dashboardName"),
        create=put_dashboard,
        update=update_by_create(put_dashboard),
        find=by_id("cloudwatch", "get_dashboard", "DashboardName"),
        delete=by_id("cloudwatch", "delete_dashboards", "DashboardNames"),
    ),
    "aws:sns/topic:Topic": Kind(
        inputs=name_set("name kmsMasterKeyId tags"),
        name_property="name",
        create=create_topic,
        find=by_id("sns", "get_topic_attributes", "TopicArn"),
        delete=by_id("sns", "delete_topic", "TopicArn"),
    ),
    "aws:cloudwatch/logGroup:LogGroup": Kind(
        inputs=name_set("name kmsKeyId retentionInDays tags skipDestroy"),
        name_property="name",
        create=create_log_group,
        find=find_log_group,
        delete=delete_log_group,
    ),
}
