"""Tests of downloading the backup copy from an emulated bucket in the second region."""

import hashlib
import time
from pathlib import Path

import pytest

from kube_ha.cli.backup.bare_bucket import open_bucket
from kube_ha.cli.clouds.aws.fetch_copy import fetch_copy
from kube_ha.components.aws.policies import COPIED_RECOVERY_KEYS
from kube_ha.node.backup.snapshots import Metadata, Reason, Snapshot, SnapshotKeys
from kube_ha.node.base import size
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.clouds.aws.session import Aws
from kube_ha.operations.clouds.aws.store import AwsStore
from kube_ha.releases import NEWEST_ETCD

REGION, UID, DATA = "eu-north-1", "0123456789abcdef", b"snapshot"

pytestmark = pytest.mark.usefixtures("ask")


def create_bucket(name: str) -> AwsStore:
    aws = Aws(REGION, {})
    aws.client("s3").create_bucket(Bucket=name, CreateBucketConfiguration={"LocationConstraint": REGION})
    return AwsStore(name, aws)


def test_snapshot_and_keys_come_from_the_copy_alone(tmp_path: Path) -> None:
    store, keys, snapshot = create_bucket("full-backup-copy"), SnapshotKeys(UID), Snapshot(int(time.time()) - 60, 7)
    metadata = Metadata(
        uid=UID, generation=1, time=snapshot.time, revision=7, keys=1, bytes=len(DATA), etcd=f"{NEWEST_ETCD}.0",
        sha256=hashlib.sha256(DATA).hexdigest(), kubernetes="1.37.0", member="master-1", reason=next(iter(Reason)),
    )  # fmt: skip
    store.put(keys.database(snapshot.name), DATA)
    store.put(keys.metadata(snapshot.name), metadata.encode())
    store.put(size.KEY, size.Size(masters=1, etcd=NEWEST_ETCD).encode())
    store.put(COPIED_RECOVERY_KEYS, b"{}")
    folder = tmp_path / "rescue"
    assert fetch_copy("full-backup-copy", REGION, folder) == 0
    assert {file.name: file.read_bytes() for file in folder.iterdir()} == {"snapshot.db": DATA, "keys.json": b"{}"}
    assert folder.stat().st_mode & 0o777 == 0o700
    with pytest.raises(RefusedError, match="already exists"):
        fetch_copy("full-backup-copy", REGION, folder)


def test_bucket_without_backups_is_refused(tmp_path: Path) -> None:
    create_bucket("empty-backup-copy")
    with pytest.raises(RefusedError, match="backups of 0 clusters"):
        fetch_copy("empty-backup-copy", REGION, tmp_path / "rescue")


def test_bucket_name_is_enough_to_find_the_region_and_the_cluster() -> None:
    store, keys, snapshot = create_bucket("kept"), SnapshotKeys(UID), Snapshot(1, 7)
    with pytest.raises(RefusedError, match="snapshots of 0 clusters"):
        open_bucket("kept")
    for key in (keys.database(snapshot.name), keys.metadata(snapshot.name), "clusters/without-snapshots/lock"):
        store.put(key, b"{}")
    storage = open_bucket("s3://kept/")
    assert (storage.uid, storage.store._kms.meta.region_name) == (UID, REGION)
    with pytest.raises(RefusedError, match="does not exist, or your credentials"):
        open_bucket("s3://mistyped")
