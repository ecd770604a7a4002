"""Whoever owns the account reads, orders and unwraps what machines have put into the stack's bucket."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import boto3
import pytest

from kube_ha.cli.engine import EngineError
from kube_ha.cli.object_store import ClusterStorage, open_storage
from kube_ha.node.agent.cloud import ConflictError, NotFoundError
from tests.support.aws.agent.fixtures import Machine
from tests.support.aws.agent.world import BUCKET, REGION, UID
from tests.support.program.stacks import ROOT

PLANE = {"type": "kube-ha:aws:ControlPlane", "inputs": {"cloud": "aws"}}
PKI = {"type": "kube-ha:index:Pki", "outputs": {"uid": UID}}
STORE = {"type": "aws:s3/bucket:Bucket", "urn": "small-aws", "outputs": {"bucket": BUCKET, "region": REGION}}


def engine(*resources: dict[str, Any]) -> Any:
    """`Engine` of a stack with these resources."""
    return SimpleNamespace(stack="small-aws", cluster="small-aws", repository=ROOT, resources=lambda: list(resources))


@pytest.fixture
def owned(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> ClusterStorage:
    """The stack's memory, with the credentials of the account's owner in the environment."""
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "owner")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "owner")
    monkeypatch.setattr(boto3, "DEFAULT_SESSION", None)
    return open_storage(engine(PLANE, PKI, STORE))


def test_the_owner_orders_what_nobody_ordered_before(owned: ClusterStorage) -> None:
    key = f"clusters/{owned.uid}/restore.json"
    with pytest.raises(NotFoundError):
        owned.store.get(key)
    etag = owned.store.put(key, b"first", if_absent=True)
    with pytest.raises(ConflictError):
        owned.store.put(key, b"second", if_absent=True)
    owned.store.put(key, b"second", if_match=etag)
    assert owned.store.get(key)[0] == b"second"
    assert [entry.key for entry in owned.store.list(key)] == [key]
    owned.store.delete(key)
    assert owned.store.list(key) == []


def test_the_owner_fetches_and_unwraps_what_a_machine_wrapped(
    owned: ClusterStorage, machine: Machine, tmp_path: Path
) -> None:
    content = b"recovery key" * 1000
    key = f"clusters/{owned.uid}/keys/2026-11/0.wrapped"
    owned.store.put(key, machine.cloud.wrap(content))
    owned.store.download(key, str(tmp_path / "wrapped"))
    assert owned.store.unwrap((tmp_path / "wrapped").read_bytes()) == content
    owned.store.delete(key)


@pytest.mark.parametrize(
    ("cloud", "way"), [("aws", "AWS Backup"), ("azure", "Azure Backup"), ("gcp", "Backup for GKE")]
)
def test_a_managed_stack_is_told_its_clouds_way(cloud: str, way: str) -> None:
    plane = {"type": f"kube-ha:{cloud}:ControlPlane", "inputs": {"cloud": cloud, "controlPlane": "managed"}}
    with pytest.raises(EngineError, match=way):
        open_storage(engine(plane))


def test_a_stack_without_a_store_that_is_reached_says_so() -> None:
    with pytest.raises(EngineError, match=r"is not deployed\. Run `kube-ha up --stack"):
        open_storage(engine())
    with pytest.raises(EngineError, match="its state has no bucket that kube-ha supports"):
        open_storage(engine(PKI, {"type": "azure-native:storage:BlobContainer", "outputs": {}}))
