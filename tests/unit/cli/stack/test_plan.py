"""`kube-ha up` shows its plan, and asks before a destructive change."""

import json

import pytest

from kube_ha.cli.stack import plan, up
from kube_ha.operations.base.refused import RefusedError
from tests.support.cli.engines import LOCAL_RESOURCES, DeployedEngine, resource

POOL, ALARM, BUCKET = "aws:eks/nodeGroup:NodeGroup", "aws:cloudwatch/metricAlarm:MetricAlarm", "aws:s3/bucket:Bucket"
CLOUD = DeployedEngine(resource(POOL, "nodes"))


def changes(*steps, **state):
    def event(operation, kind):
        metadata = {"op": operation, "type": kind, "urn": f"urn:pulumi:s::p::{kind}::a", "diffs": ["size"]}
        return json.dumps({"resourcePreEvent": {"metadata": {**metadata, "old": {"custom": True, **state}}}})

    return plan.read_changes([json.dumps({"preludeEvent": {}}), *(event(*step) for step in steps)])


REPLACED_POOL = changes(
    *((step, POOL) for step in ("create-replacement", "replace", "delete-replaced")), ("same", ALARM)
)


def test_replacement_is_one_marked_line():
    assert plan.describe(REPLACED_POOL) == "plan: 1 to replace\n  replace NodeGroup a (size)  <- a group of machines"


def test_long_plan_still_lists_the_destructive_changes():
    lines = plan.describe(changes(*[("update", ALARM)] * 40, ("delete", BUCKET))).splitlines()
    assert lines == ["plan: 40 to update, 1 to delete", "  delete  Bucket a (size)  <- stored data"]


@pytest.mark.parametrize(
    "destructive", [REPLACED_POOL, changes(("delete-replaced", POOL)), changes(("delete", BUCKET))]
)
def test_destructive_plan_needs_a_terminal_or_yes(destructive):
    with pytest.raises(RefusedError, match="run `kube-ha up --stack prod-aws --yes`"):
        up.review_plan(CLOUD, destructive, yes=False)
    up.review_plan(CLOUD, destructive, yes=True)
    up.review_plan(DeployedEngine(*LOCAL_RESOURCES), destructive, yes=False)


def test_typed_name_confirms_the_plan(monkeypatch):
    answers = iter(["y", "prod-aws"])
    monkeypatch.setattr("sys.stdin.isatty", lambda: True)
    monkeypatch.setattr("builtins.input", lambda _: next(answers))
    with pytest.raises(RefusedError, match="nothing was changed"):
        up.review_plan(CLOUD, REPLACED_POOL, yes=False)
    up.review_plan(CLOUD, REPLACED_POOL, yes=False)


@pytest.mark.parametrize(
    "harmless",
    [
        changes(("update", POOL), ("replace", ALARM)),
        changes(("delete", BUCKET), retainOnDelete=True),
        changes(("delete", "kube-ha:aws:Cluster"), custom=False),
    ],
)
def test_other_changes_need_no_confirmation(harmless, capsys):
    up.review_plan(CLOUD, harmless, yes=False)
    assert "<-" not in capsys.readouterr().err
