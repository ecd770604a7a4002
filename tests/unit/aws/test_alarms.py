"""The alarms and the dashboard of every self-managed AWS stack."""

import json
from collections import Counter
from datetime import UTC, datetime

import pytest

from kube_ha.node.etcd.snapshots import Snapshot, SnapshotKeys
from tests.support.aws.stacks import HIGHLY_AVAILABLE, NAMES, of
from tests.support.program.stacks import settings_of


@pytest.mark.parametrize("stack", NAMES)
def test_every_group_and_volume_has_an_alarm_that_somebody_hears(stack: str) -> None:
    alarms = of(stack, "cloudwatch.MetricAlarm")
    (topic,) = of(stack, "sns.Topic").values()
    assert all(alarm.inputs["alarmActions"] == [topic.inputs["arn"]] for alarm in alarms.values())
    watched = Counter(alarm.inputs["metricName"] for alarm in alarms.values())
    groups, volumes = of(stack, "autoscaling.Group"), of(stack, "ebs.Volume")
    assert watched["GroupInServiceInstances"] == watched["StatusCheckFailed"] == len(groups)
    assert watched["VolumeStalledIOCheck"] == len(volumes)
    assert watched["PutRequests"] == watched["CertificateDays"] == 1
    balanced = stack in HIGHLY_AVAILABLE
    assert (watched["HealthyHostCount"], watched["Unwell"]) == ((2, 1) if balanced else (0, 2))


@pytest.mark.parametrize("stack", NAMES)
def test_an_outage_of_the_whole_api_is_told_apart_from_a_machine_less(stack: str) -> None:
    alarm = of(stack, "cloudwatch.MetricAlarm")[f"{stack}-unavailable"].inputs
    told = alarm["metricName"], alarm["statistic"], alarm["comparisonOperator"], alarm["threshold"]
    if stack in HIGHLY_AVAILABLE:
        assert told == ("HealthyHostCount", "Maximum", "LessThanThreshold", 1)
    else:
        assert told == ("Unwell", "Minimum", "GreaterThanOrEqualToThreshold", 1)
    assert alarm["period"] * alarm["evaluationPeriods"] <= 180
    assert alarm["treatMissingData"] == "breaching"


@pytest.mark.parametrize("stack", NAMES)
def test_widgets_of_the_dashboard_are_within_it_and_none_hides_another(stack: str) -> None:
    (dashboard,) = of(stack, "cloudwatch.Dashboard").values()
    places = [(w["x"], w["y"]) for w in json.loads(dashboard.inputs["dashboardBody"])["widgets"]]
    assert len(places) == len(set(places)) >= 3
    assert {x for x, _ in places} <= {0, 12}, "the grid is 24 wide and a widget 12"


@pytest.mark.parametrize("stack", NAMES)
def test_an_old_snapshot_is_one_that_missed_its_turn_twice(stack: str) -> None:
    (alarm,) = (
        a.inputs for a in of(stack, "cloudwatch.MetricAlarm").values() if a.inputs["metricName"] == "PutRequests"
    )
    interval = settings_of(stack).topology.snapshots.interval.total_seconds()
    assert alarm["period"] * alarm["evaluationPeriods"] == 2 * interval
    assert alarm["treatMissingData"] == "breaching"


@pytest.mark.parametrize("stack", NAMES)
def test_attempts_at_a_snapshot_that_fail_are_not_counted_as_snapshots(stack: str) -> None:
    (counted,) = (metric.inputs["filter"]["prefix"] for metric in of(stack, "s3.BucketMetric").values())
    keys = SnapshotKeys("0123456789abcdef")
    taken = Snapshot(time=int(datetime(2026, 11, 23, tzinfo=UTC).timestamp()), revision=7)
    assert keys.metadata(taken.name).startswith(counted)
    assert not keys.lock.startswith(counted)
    assert not keys.drill_lock.startswith(counted)
