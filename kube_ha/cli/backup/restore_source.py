"""The source of a restore: a snapshot in the cluster's object store, or a file that the user provides."""

import base64
import json
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from kube_ha.cli.backup import recovery_keys
from kube_ha.cli.backup import restore_plan as plan
from kube_ha.cli.backup.etcd_file import DatabaseError, Summary, summarize
from kube_ha.cli.backup.snapshots import describe_test_result, format_bytes, format_duration
from kube_ha.cli.keys import secretbox
from kube_ha.control_plane import recovery
from kube_ha.node.backup.snapshot_file import DamagedError, TookTooLongError, inspect, is_bare
from kube_ha.node.backup.snapshot_store import BrokenSnapshotError, SnapshotStore
from kube_ha.node.backup.snapshots import Reason, SnapshotKeys
from kube_ha.node.base import size
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.etcd.record import REVISIONS, RestoreOrder
from kube_ha.node.keys import encryption
from kube_ha.node.network import failover
from kube_ha.operations.base.names import format_names
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.releases import ETCD
from kube_ha.settings.versions.etcd_version import LEGACY_VERSION
from kube_ha.toolchain.cache import binary

ENCRYPTED: Final = b"k8s:enc:"
"""Prefix of a value that the API server encrypted. The provider and key name follow, as in `secretbox:v1:key1:`."""


@dataclass(frozen=True)
class Source:
    """The validated etcd snapshot that a restore will use."""

    key: str
    """The snapshot's object key in the cluster's bucket. A local snapshot file is uploaded to this key."""
    sha256: str
    revision: int
    details: tuple[str, ...]
    time: float | None
    """Unix time at which the snapshot was taken, or None for a file given with `--from`.

    Such a file may come from another cluster, so its time says nothing about what this cluster would lose.
    """
    file: Path | None = None
    survivor: str | None = None
    """Name of the etcd member whose disk was copied to make this snapshot, or None for a normal snapshot.

    Such a copy is made after etcd has lost quorum.
    """
    kubernetes: str = ""
    """Kubernetes version of the cluster from which the snapshot was taken. Empty if unknown."""

    def describe_expected_loss(self, newest: int | None, previous_order: RestoreOrder | None) -> str:
        """Describe the data that would be lost if this snapshot were restored now.

        Args:
            newest: The cluster's current etcd revision, if known.
            previous_order: The request of the most recent earlier restore, if any.
        """
        if self.time is None:
            return "all data that is in the cluster now"
        if self.survivor is not None and newest is None:
            return (
                f"none of the data on etcd member {self.survivor}. The snapshot is a copy of that member's disk,"
                " and etcd accepted no writes after the copy was made"
            )
        return str(plan.loss(self.revision, self.time, newest, time.time(), previous_order))

    def describe_actual_loss(self, ended_at: int, previous_order: RestoreOrder | None) -> str:
        """Describe the data that a finished restore discarded.

        `ended_at` is the last etcd revision before the restore.
        """
        if self.time is None:
            return f"all of the stack's previous etcd data ({ended_at % REVISIONS} revisions)"
        return f"{plan.lost_revisions(self.revision, ended_at, previous_order)} revisions"

    def upload(self, storage: ClusterStorage) -> None:
        if self.file is not None:
            storage.store.upload(self.key, str(self.file))


def source_from_store(storage: ClusterStorage, name: str | None, at: str | None) -> Source:
    """Select a stored snapshot and validate it without downloading it.

    Raises:
        RefusedError: No snapshot matches, or the snapshot cannot be restored.
    """
    store, now = SnapshotStore(storage.store, storage.uid), time.time()
    catalogue = store.catalogue()
    snapshot = plan.select_snapshot(catalogue.snapshots, name, at, now)
    try:
        metadata = store.metadata(snapshot.name)
    except BrokenSnapshotError as error:
        raise RefusedError(str(error)) from None
    plan.validate_snapshot(
        snapshot,
        metadata,
        size=catalogue.sizes[snapshot.name],
        uids=(storage.uid,),
        etcd=ETCD[etcd_minor_version(storage)],
        now=now,
    )
    details = (
        f"snapshot  {snapshot.name}, {format_duration(now - metadata.time)} old",
        f"contains  revision {metadata.revision}, {metadata.keys} keys, {format_bytes(metadata.bytes)}",
        f"tested    {describe_test_result(store.proof(snapshot.name), now)}",
    )
    survivor = metadata.member if metadata.reason is Reason.SURVIVOR else None
    key = store.keys.database(snapshot.name)
    return Source(
        key,
        metadata.sha256,
        metadata.revision,
        details,
        metadata.time,
        survivor=survivor,
        kubernetes=metadata.kubernetes,
    )


def source_from_file(storage: ClusterStorage, file: Path, service_cidr: str | None = None) -> Source:
    """Validate an etcd snapshot file, and return it as the source for a restore.

    The file can come from `kube-ha fetch-snapshot` or `etcdctl snapshot save`. It can also be a copy of an etcd
    member's `member/snap/db`.

    Args:
        service_cidr: The stack's Service CIDR, if known.

    Raises:
        RefusedError: The file is damaged, comes from a newer etcd, or uses another Service CIDR. Also raised if the
            stack cannot decrypt the file's Secrets.
    """
    try:
        info = inspect(binary("etcdutl"), file, bare=True)
        contents = summarize(file)
    except (OSError, DamagedError, DatabaseError, TookTooLongError) as error:
        raise RefusedError(f"--from {file}: {error}") from None
    plan.require_compatible_etcd(str(file), info.etcd, ETCD[etcd_minor_version(storage)])
    if service_cidr and contents.api_address and contents.api_address != failover.address(service_cidr):
        # Pods would use API and DNS addresses that do not match the certificates and the kubelets' configuration.
        raise RefusedError(
            f"--from {file}: this snapshot comes from a cluster with another Service CIDR. Its Service"
            f" `kubernetes` has the address {contents.api_address}, which does not match this stack's"
            f" kube-ha:network.serviceCidr ({service_cidr}). A restore cannot change Service addresses."
            " Restore into a stack with the original cluster's Service CIDR"
        )
    details = (
        f"file      {file},"
        f" {'a copy of an etcd database, structure verified' if is_bare(file) else 'checksum verified'}",
        f"contains  revision {info.revision}, {info.keys} keys, {format_bytes(info.bytes)}",
        f"keys      {check_encryption_key(storage, contents, file)}",
        *(f"includes  {kind}: {format_names(names)}" for kind, names in contents.names.items()),
    )
    return Source(
        SnapshotKeys(storage.uid).brought(info.sha256),
        info.sha256,
        info.revision,
        details,
        None,
        file,
        kubernetes=contents.kubernetes,
    )


def etcd_minor_version(storage: ClusterStorage) -> str:
    if storage.etcd:
        return storage.etcd
    desired = size.read(storage.store)
    return (desired and desired.etcd) or LEGACY_VERSION


def check_encryption_key(storage: ClusterStorage, contents: Summary, file: Path) -> str:
    """Check that the stack can decrypt the snapshot's Secrets, and describe the result.

    Raises:
        RefusedError: The stack does not have the key. No API server would become ready after the restore.
    """
    if contents.secret is None or not contents.secret.startswith(ENCRYPTED):
        return "not needed: " + (
            "the snapshot has no Secrets" if contents.secret is None else "the snapshot's Secrets are not encrypted"
        )
    try:
        stored_keys = recovery_keys.read_newest(storage)
    except CloudError as error:
        return (
            "cannot check whether this stack can decrypt the snapshot's Secrets, because reading the stack's"
            f" recovery keys failed: {error}"
        )
    if stored_keys is None:
        return (
            "cannot check whether this stack can decrypt the snapshot's Secrets, because the stack's recovery"
            " keys are not in the bucket yet"
        )
    provider, _, name, ciphertext = contents.secret.removeprefix(ENCRYPTED).split(b":", 3)
    key = encryption.keys_by_name(json.loads(stored_keys[1])[recovery.ENCRYPTION]).get(name.decode(errors="replace"))
    if provider == b"secretbox" and key is not None and secretbox.verify_key(base64.b64decode(key), ciphertext):
        return "the stack's key decrypts the snapshot's Secrets"
    raise RefusedError(
        f"--from {file}: the Secrets in this snapshot are encrypted with a key that this stack does not have,"
        " so no API server would start. Export the keys of the original stack with `kube-ha recovery-keys`."
        " Then import them into a new stack with `kube-ha adopt-keys`, before its first `kube-ha up`. See"
        " docs/snapshots.md"
    )
