"""Tests of the CLI's access to the stack's bucket, with the account owner's credentials."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import boto3
import pytest

from kube_ha.cli.base.engine import EngineError
from kube_ha.cli.base.object_store import open_storage
from kube_ha.node.base.cloud import ConflictError, NotFoundError
from kube_ha.operations.base.object_store import ClusterStorage
from tests.support.aws.agent.fixtures import Machine
from tests.support.aws.agent.world import BUCKET, REGION, UID
from tests.support.program.stacks import ROOT

PLANE = {"type": "kube-ha:aws:ControlPlane", "inputs": {"cloud": "aws"}}
PKI = {"type": "kube-ha:index:Pki", "outputs": {"uid": UID}}
STORE = {"type": "aws:s3/bucket:Bucket", "urn": "small-aws", "outputs": {"bucket": BUCKET, "region": REGION}}


def engine(*resources: dict[str, Any]) -> Any:
    """Return a fake `Engine` for a stack with these resources."""
    return SimpleNamespace(stack="small-aws", cluster="small-aws", repository=ROOT, resources=lambda: list(resources))


@pytest.fixture
def owned(machine: Machine, monkeypatch: pytest.MonkeyPatch) -> ClusterStorage:
    """Open the cluster's storage with the account owner's credentials."""
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "owner")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "owner")
    monkeypatch.setattr(boto3, "DEFAULT_SESSION", None)
    return open_storage(engine(PLANE, PKI, STORE))


def test_owner_can_write_conditionally_list_and_delete(owned: ClusterStorage) -> None:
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


def test_owner_can_download_and_decrypt_what_a_machine_encrypted(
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
def test_error_for_a_managed_stack_names_the_cloud_backup_service(cloud: str, way: str) -> None:
    plane = {"type": f"kube-ha:{cloud}:ControlPlane", "inputs": {"cloud": cloud, "controlPlane": "managed"}}
    with pytest.raises(EngineError, match=way):
        open_storage(engine(plane))


def test_stack_without_a_supported_bucket_raises_an_error() -> None:
    with pytest.raises(EngineError, match=r"is not deployed\. Run `kube-ha up --stack"):
        open_storage(engine())
    with pytest.raises(EngineError, match="its Pulumi state has no bucket that kube-ha supports"):
        open_storage(engine(PKI, {"type": "azure-native:storage:BlobContainer", "outputs": {}}))
