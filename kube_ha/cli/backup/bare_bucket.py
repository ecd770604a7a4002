"""Open a cluster's bucket by its name, when the Pulumi state is lost or the stack was destroyed."""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Final

from kube_ha.cli.clouds import cloud_commands
from kube_ha.node.backup.snapshot_store import BrokenSnapshotError, SnapshotStore
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.platforms.registry import Cloud
from kube_ha.releases import ETCD, NEWEST_ETCD

SCHEMES: Final = {"": Cloud.AWS, "s3": Cloud.AWS, "local": Cloud.LOCAL, "https": Cloud.HOSTS, "http": Cloud.HOSTS}


def open_bucket(address: str, provider: Mapping[str, str] | None = None) -> ClusterStorage:
    """Open the backups in `s3://NAME`, `local://NAME`, `https://ENDPOINT/NAME`, or `NAME`, which is an S3 bucket.

    Args:
        provider: Configuration of the cloud's Pulumi provider. By default, the shell's credentials are used.

    Raises:
        RefusedError: The bucket cannot be read, or does not hold the snapshots of exactly one cluster.
    """
    scheme, _, path = address.strip().rpartition("://")
    name = address.strip() if scheme.startswith("http") else path.partition("/")[0]
    if scheme not in SCHEMES or not name:
        raise RefusedError(
            f"--bucket {address}: expected s3://NAME, or local://NAME for a local stack, or https://ENDPOINT/NAME for"
            " the copies from your own hosts"
        )
    store, uids = cloud_commands.for_cloud(SCHEMES[scheme]).open_bucket(name, provider or {})
    with_snapshots = [uid for uid in uids if SnapshotStore(store, uid).catalogue().snapshots]
    if len(with_snapshots) != 1:
        raise RefusedError(
            f"bucket {name} holds the snapshots of {len(with_snapshots)} clusters, but a stack's bucket holds those of"
            " one. Check the bucket's name, which starts with the stack's name"
        )
    storage = ClusterStorage(with_snapshots[0], store)
    return replace(storage, etcd=written_by(storage))


def cluster_ids(keys: Iterable[str]) -> list[str]:
    """Return the cluster IDs in object keys that start with `clusters/`."""
    return sorted({key.split("/")[1] for key in keys})


def written_by(storage: ClusterStorage) -> str:
    """Return the minor version of the etcd that wrote the newest snapshot."""
    store = SnapshotStore(storage.store, storage.uid)
    for snapshot in reversed(store.catalogue().snapshots):
        with suppress(BrokenSnapshotError):
            version = ".".join(store.metadata(snapshot.name).etcd.split(".")[:2])
            return version if version in ETCD else NEWEST_ETCD
    return NEWEST_ETCD


def describe_use(address: str, stack: str) -> list[str]:
    """Return the lines with which `kube-ha down` tells the user how to use a bucket that it keeps."""
    return [
        f"the snapshots in {address} stay usable for as long as the bucket and its key exist:",
        f"  kube-ha snapshots --bucket {address}",
        f"  kube-ha recover --bucket {address} --stack {stack}",
    ]
