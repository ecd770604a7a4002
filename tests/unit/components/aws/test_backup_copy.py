"""Tests of `backups.copyRegion`, and of the alarm and lifecycle rules for a schedule of the user's."""

import json
from functools import cache
from typing import Any

import pytest

from kube_ha.cli.clouds.aws.protections import describe_retained
from kube_ha.control_plane import recovery
from kube_ha.node.backup.changes import ChangeKeys
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.etcd.record import Keys
from kube_ha.settings.stack import SettingsError
from tests.support.aws.published.recorded_resources import unwrap
from tests.support.aws.stacks import register
from tests.support.program.recorder import Registration, inputs_of, of_type, only
from tests.support.program.stacks import settings_of
from tests.unit.policy.test_broken_programs import findings
from tests.unit.policy.test_stacks import as_stack

REGION, UID = "eu-north-1", "0123456789abcdef"
SNAPSHOTS, NAME = SnapshotKeys(UID), "20261122T100000Z-1-scheduled"


@cache
def copied(stack: str) -> list[Registration]:
    return register(stack, settings_of(stack, backups={"copyRegion": REGION}))


def of_copy(stack: str, kind: str) -> Registration:
    return of_type(copied(stack), kind)[f"{stack}-backup-copy"]


@pytest.mark.parametrize(
    ("region", "problem"),
    [("eu-west-1", "own region"), ("eu-west-9", "not a supported"), ("cn-north-1", "aws partition"), ("", "not a")],
)
def test_unusable_region_is_refused(region: str, problem: str) -> None:
    with pytest.raises(SettingsError, match=rf"backups\.copyRegion: .*{problem}"):
        settings_of("prod-aws", backups={"copyRegion": region})


def test_only_the_replication_and_its_role_are_outside_the_second_region() -> None:
    resources = [item for item in copied("prod-aws") if item.custom]
    elsewhere = {item.type for item in resources if "backup-copy" in item.name and item.inputs.get("region") != REGION}
    assert {kind.rpartition(":")[2] for kind in elsewhere} == {"BucketReplicationConfig", "Role", "RolePolicy"}
    assert all("backup-copy" in item.name for item in resources if item.inputs.get("region") == REGION)


@pytest.mark.parametrize(("stack", "locked", "kept"), [("dev-aws", False, False), ("prod-aws", True, True)])
def test_copy_is_protected_like_its_source(stack: str, locked: bool, kept: bool) -> None:
    bucket, key = of_copy(stack, "Bucket"), of_copy(stack, "Key")
    keys = of_type(copied(stack), "BucketObjectv2")[f"{stack}-backup-copy-recovery/keys.json"]
    assert (bucket.protect, key.protect, bucket.inputs["objectLockEnabled"]) == (True, True, locked)
    assert bucket.outlives == key.outlives == keys.outlives == kept
    assert findings(as_stack(copied(stack)), settings_of(stack).scenario) == {}


def test_backups_are_replicated_but_not_locks_files_or_deletions() -> None:
    rules = only(copied("prod-aws"), "BucketReplicationConfig").inputs["rules"]
    prefixes = tuple(rule["filter"]["prefix"] for rule in rules)
    backups = SNAPSHOTS.database(NAME), SNAPSHOTS.metadata(NAME), SNAPSHOTS.recovery, ChangeKeys(UID).prefix
    others = SNAPSHOTS.lock, SNAPSHOTS.drill_lock, Keys(UID).lock, f"clusters/{UID}/status/", "agent/", "artifacts/"
    assert [key for key in (*backups, *others) if key.startswith(prefixes)] == list(backups)
    for rule in rules:
        assert rule["deleteMarkerReplication"] == {"status": "Disabled"}
        assert rule["destination"] == {
            "bucket": of_copy("prod-aws", "Bucket").inputs["arn"],
            "encryptionConfiguration": {"replicaKmsKeyId": of_copy("prod-aws", "Key").inputs["arn"]},
        }


def test_copies_expire_after_the_retention_and_the_readable_keys_never_do() -> None:
    rules = of_copy("prod-aws", "BucketLifecycleConfiguration").inputs["rules"]
    assert {rule["filter"]["prefix"]: rule["expiration"]["days"] for rule in rules} == {
        f"{SNAPSHOTS.prefix}2": 91,
        ChangeKeys(UID).prefix: 7,
        SNAPSHOTS.recovery: 122,
    }


def test_recovery_keys_are_stored_under_the_second_key_which_no_machine_may_use() -> None:
    stored = inputs_of(copied("prod-aws"), "BucketObjectv2")["prod-aws-backup-copy-recovery/keys.json"]
    assert not isinstance(stored["content"], str), "the content is a Pulumi secret"
    assert json.loads(unwrap(stored["content"])).keys() == recovery.parse(unwrap(stored["content"])).keys()
    assert stored["kmsKeyId"] == of_copy("prod-aws", "Key").inputs["arn"]
    policies = inputs_of(copied("prod-aws"), "RolePolicy")
    assert [name for name, policy in policies.items() if "backup-copy" in policy["policy"]] == ["prod-aws-backup-copy"]


def test_retained_key_is_reported_with_its_own_region() -> None:
    key: Any = {"type": "aws:kms/key:Key", "retainOnDelete": True, "outputs": {"keyId": "1", "region": REGION}}
    assert f"--region {REGION}" in next(describe_retained("eu-west-1", [key]))


@pytest.mark.parametrize(("interval", "keep", "period", "days"), [("1m", "1d", 600, 1), ("1d", "3650d", 172_800, 3650)])
def test_alarm_and_lifecycle_follow_the_schedule(interval: str, keep: str, period: int, days: int) -> None:
    backups = {"interval": interval, "retention": [{"every": interval, "keep": keep}]}
    found = register("dev-aws", settings_of("dev-aws", backups=backups))
    alarm = inputs_of(found, "MetricAlarm")["dev-aws-snapshot"]
    assert (alarm["period"], alarm["evaluationPeriods"]) == (period, 1)
    rule = only(found, "BucketLifecycleConfiguration").inputs["rules"][0]
    assert rule["noncurrentVersionExpiration"]["noncurrentDays"] == days


def test_replication_waits_for_versioning_on_both_buckets() -> None:
    dependencies = only(copied("dev-aws"), "BucketReplicationConfig").dependencies
    versioning = of_type(copied("dev-aws"), "BucketVersioning")
    assert [resource.inputs["versioningConfiguration"] for resource in versioning.values()] == [
        {"status": "Enabled"}
    ] * 2
    assert {urn.rpartition("::")[2] for urn in dependencies if ":BucketVersioning::" in urn} == versioning.keys()
