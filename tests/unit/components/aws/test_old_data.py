"""Retention of deleted snapshots, audit logs and the files of earlier updates."""

import pytest

from kube_ha.components.aws import bucket_retention, needs
from kube_ha.node.base import size
from kube_ha.node.program import AGENT_INDEX, WORKER_INDEX
from kube_ha.operations.clouds.aws import boot_files
from kube_ha.settings.plans.scenarios import SHAPES, Scenario
from tests.support.agent.memory_cloud import MemoryCloud
from tests.support.aws.stacks import of
from tests.support.cli.engines import resource
from tests.support.program.stacks import settings_of

DAY = 86_400
OLD, NEW = (f"agent/{digit * 64}.tar" for digit in "01")
SETTINGS = "artifacts/configuration/working.json"
IN_USE = [resource(boot_files.OBJECT, NEW, key=NEW)]


def rules_for(folder):
    (lifecycle,) = of("prod-aws", "s3.BucketLifecycleConfiguration").values()
    key = f"clusters/0123456789abcdef/{folder}/object"
    return [rule for rule in lifecycle.inputs["rules"] if key.startswith(rule["filter"]["prefix"])]


@pytest.mark.parametrize(("folder", "days"), [("snapshots", 3), ("audit", 3), ("status", 3), ("keys", 90)])
def test_deleted_objects_are_removed_after_a_few_days_except_recovery_keys(folder, days):
    assert min(rule["noncurrentVersionExpiration"]["noncurrentDays"] for rule in rules_for(folder)) == days


@pytest.mark.parametrize(("folder", "days"), [("audit", [30]), ("snapshots", []), ("changes", []), ("keys", [])])
def test_s3_deletes_current_objects_only_in_the_audit_log(folder, days):
    assert [rule["expiration"]["days"] for rule in rules_for(folder) if "days" in rule.get("expiration", {})] == days


def test_update_leaves_the_files_that_a_booting_machine_needs():
    objects = of("prod-aws", "s3.BucketObjectv2").values()
    deleted = {entry.inputs["key"] for entry in objects if not entry.retain_on_delete}
    assert deleted == {size.KEY, AGENT_INDEX, WORKER_INDEX}


@pytest.fixture
def bucket():
    store = MemoryCloud()
    for key in (OLD, NEW, SETTINGS, size.KEY):
        store.put(key, b"content")
    return store


def test_file_is_deleted_a_month_after_it_was_first_found_unused(bucket):
    deleted = [boot_files.delete_unused(bucket, IN_USE, day * DAY) for day in (100, 129, 131)]
    assert deleted == [[], [], [OLD]]
    assert bucket.objects.keys() == {NEW, SETTINGS, size.KEY, boot_files.UNUSED}


def test_file_that_a_rollback_uploaded_again_gets_another_month(bucket):
    boot_files.delete_unused(bucket, IN_USE, 100 * DAY)
    bucket.clock = 125 * DAY
    bucket.put(OLD, b"content")
    assert boot_files.delete_unused(bucket, IN_USE, 131 * DAY) == []


def test_nothing_is_deleted_with_an_empty_state_or_a_damaged_record(bucket):
    assert [boot_files.delete_unused(bucket, [], day * DAY) for day in (100, 200)] == [[], []]
    bucket.put(boot_files.UNUSED, b"[1")
    assert boot_files.delete_unused(bucket, IN_USE, 300 * DAY) == []


def test_cost_estimate_counts_snapshots_and_logs():
    # 288 snapshots a day, 144 hourly and 83 daily ones are kept. Those of another 3.5 days are deleted but billed.
    assert bucket_retention.stored_snapshots(SHAPES[Scenario.CRITICAL].snapshots) == 515 + 1008
    settings = settings_of("prod-aws")
    bill = needs.monthly_cost(needs.requirements(settings), "eu-west-1", settings=settings)
    dollars = {item.description.partition(":")[0]: item.dollars for item in bill.items}
    assert 3 < dollars["snapshots"] < 4
    assert min(dollars["change log"], dollars["audit logs"]) > 0
    assert "snapshots" not in bill.usage
