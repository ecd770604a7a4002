"""Read the copies of a cluster's backups in an S3-compatible bucket, without the cluster or its Pulumi state."""

import getpass
import os
import sys
from collections.abc import Mapping
from typing import Final

from kube_ha.node.backup import sealing
from kube_ha.node.backup.snapshot_store import SnapshotStore
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.hosts.release import Bucket
from kube_ha.node.hosts.s3 import S3Bucket
from kube_ha.operations.base.refused import RefusedError

PASSPHRASE: Final = "KUBE_HA_BACKUP_PASSPHRASE"  # noqa: S105 - the name of a variable


class BucketStore(S3Bucket):
    def __init__(self, bucket: Bucket) -> None:
        super().__init__(bucket)
        self._passphrase = bucket.passphrase

    def unwrap(self, wrapped: bytes) -> bytes:
        self._passphrase = os.environ.get(PASSPHRASE) or self._passphrase
        if not self._passphrase and not sys.stdin.isatty():
            raise RefusedError(f"the recovery keys are encrypted. Set {PASSPHRASE} to the bucket's passphrase")
        self._passphrase = self._passphrase or getpass.getpass("The old cluster's backups.bucket.passphrase: ")
        return sealing.unseal(wrapped, self._passphrase)


def open_bucket(address: str, configured: Mapping[str, str]) -> tuple[BucketStore, list[str]]:
    """Open `https://ENDPOINT/BUCKET[/clusters/ID]`, and return it with the IDs of its clusters.

    `configured` holds the stack's own `backups.bucket`. For any other bucket, the shell's AWS variables apply.
    """
    url, _, uid = address.rstrip("/").partition("/clusters/")
    region = os.environ.get("AWS_REGION") or os.environ.get("AWS_DEFAULT_REGION") or "us-east-1"
    store = BucketStore(Bucket(**configured) if configured.get("url") == url else Bucket(url=url, region=region))
    try:
        # Some products keep the empty folder of a cluster that never started.
        uids = [
            found
            for found in store.cluster_ids()
            if uid in ("", found) and SnapshotStore(store, found).catalogue().snapshots
        ]
    except CloudError as error:
        raise RefusedError(
            f"cannot read {url}: {error}. Check the address, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
        ) from None
    if len(uids) > 1:
        choices = "".join(f"\n  --bucket {url}/clusters/{found}" for found in uids)
        raise RefusedError(f"{url} holds the backups of several clusters. Choose one:{choices}")
    return store, uids
