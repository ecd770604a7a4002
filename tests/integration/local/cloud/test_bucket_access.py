"""Tests of bucket permissions by role, with the machine API on a loopback port."""

from collections.abc import Iterator
from pathlib import Path
from unittest.mock import Mock

import pytest

from kube_ha.local.cloud.objects import Bucket
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.base import size
from kube_ha.node.base.cloud import AccessDeniedError, Instance
from kube_ha.node.base.machine import Peer, Role
from kube_ha.node.clouds.local import Local
from kube_ha.node.etcd import health
from kube_ha.node.etcd.record import Keys
from kube_ha.node.healing import rolling
from tests.support.agent.fixtures import context_of, document
from tests.support.provider.loopback import machine_api

NAME = "balancer-1"
MASTER = document("master-1", (Peer(name="master-1", zone="z", address="127.0.0.1"),), role=Role.MASTER)
KEYS = Keys(MASTER.uid)
SNAPSHOT = SnapshotKeys(MASTER.uid).database("one")


@pytest.fixture
def bucket(tmp_path: Path) -> Bucket:
    return Bucket(tmp_path / "bucket")


@pytest.fixture
def role() -> str:
    return Role.BALANCER.value


@pytest.fixture
def cloud(bucket: Bucket, role: str) -> Iterator[Local]:
    with machine_api(NAME, role, bucket, Mock()) as client:
        yield client


def test_balancer_has_the_access_that_a_rolling_update_needs(
    cloud: Local, bucket: Bucket, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The stack has just removed an etcd member, so the balancer also deletes that member's presence record."""
    bucket.put(size.KEY, iter([size.Size(masters=0, members={"master-1": "127.0.0.1"}).encode()]))
    bucket.put(KEYS.presence("gone"), iter([b'{"machine": "gone", "member": true}']))
    instance = Instance("i-1", "balancers", NAME, "z", "127.0.0.1", "old", "new")
    monkeypatch.setattr(cloud, "instance", lambda: instance)
    monkeypatch.setattr(health, "is_healthy_voter", lambda _: True)
    monkeypatch.setattr(rolling, "TERMINATION_TIMEOUT_SECONDS", 0)
    context = context_of(MASTER.model_copy(update={"name": NAME, "role": Role.BALANCER}), tmp_path, lambda _: cloud)
    context.instance = instance
    with pytest.raises(SystemExit, match="did not terminate this machine"):
        rolling.Rolling(context, lambda: None).tick(healthy=True)
    assert {entry.key for entry in bucket.list()} == {size.KEY, KEYS.lock, KEYS.presence(NAME)}


@pytest.mark.parametrize("key", ["agent/0a.tar", "artifacts/0a/envoy", KEYS.record, KEYS.presence("master-1")])
def test_balancer_has_read_only_access_to_shared_objects(key: str, cloud: Local, bucket: Bucket) -> None:
    bucket.put(key, iter([b"x"]))
    assert cloud.get(key)[0] == b"x"
    with pytest.raises(AccessDeniedError):
        cloud.put(key, b"")


@pytest.mark.parametrize("key", [SNAPSHOT, KEYS.restore, f"{KEYS.audit}lock.json", "clusters/"])
def test_balancer_is_denied_all_other_objects(key: str, cloud: Local) -> None:
    for operation in (cloud.get, cloud.delete, cloud.list):
        with pytest.raises(AccessDeniedError):
            operation(key)
    with pytest.raises(AccessDeniedError):
        cloud.put(key, b"")


@pytest.mark.parametrize("role", [Role.MASTER.value, Role.MEMBER.value])
def test_control_plane_and_etcd_roles_can_write_snapshots(cloud: Local) -> None:
    cloud.put(SNAPSHOT, b"x")
    assert [entry.key for entry in cloud.list("")] == [SNAPSHOT]
