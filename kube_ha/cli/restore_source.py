"""The source of a restore: a snapshot of this cluster's in its object store, or a file that somebody brought."""

import base64
import json
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from kube_ha.cli import recovery_keys
from kube_ha.cli import restore_plan as plan
from kube_ha.cli.etcd_file import DatabaseError, Summary, summary
from kube_ha.cli.object_store import Memory
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.snapshots import readable, span, verdict
from kube_ha.control_plane import recovery
from kube_ha.node.agent.backup.snapshot_file import DamagedError, TookTooLongError, inspect, is_bare
from kube_ha.node.agent.backup.snapshot_store import BrokenSnapshotError, SnapshotStore
from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.boot import size
from kube_ha.node.etcd.record import REVISIONS, RestoreOrder
from kube_ha.node.etcd.snapshots import Reason, SnapshotKeys
from kube_ha.node.kubernetes import encryption, failover, secretbox
from kube_ha.releases import ETCD
from kube_ha.settings.etcd_version import FORMER
from kube_ha.toolchain.cache import binary

ENCRYPTED: Final = b"k8s:enc:"
"""The API server's prefix of an encrypted value, followed by how: `secretbox:v1:key1:`."""

SHOWN: Final = 8
"""Names of a kind that are told."""


@dataclass(frozen=True)
class Source:
    """A snapshot that was checked."""

    key: str
    """Its present or future key in the object store."""
    sha256: str
    revision: int
    told: tuple[str, ...]
    """Its facts, a line each."""
    time: float | None
    """When it was taken, Unix time; None of a file, which is of another history."""
    file: Path | None = None
    survivor: str | None = None
    """The member from whose disk it is, left without a quorum."""

    def lost(self, newest: int | None, before: RestoreOrder | None) -> str:
        """The loss by a restore now; `newest` is the last revision of the history that it ends, where that is known,
        `before` the restore that this history began with, if one was ever ordered.
        """
        if self.time is None:
            return "everything that the stack holds now"
        if self.survivor is not None and newest is None:
            return f"nothing that {self.survivor} knew: no member has taken a write since"
        return str(plan.loss(self.revision, self.time, newest, time.time(), before))

    def lost_in_the_end(self, ended_at: int, before: RestoreOrder | None) -> str:
        """The loss by it; `ended_at` is where the old history ended."""
        if self.time is None:
            return f"the stack's own history, of {ended_at % REVISIONS} revisions"
        return f"{plan.lost_revisions(self.revision, ended_at, before)} revisions"

    def bring(self, known: Memory) -> None:
        """Put it where the machines find it, unless it is there."""
        if self.file is not None:
            known.store.upload(self.key, str(self.file))


def stored(known: Memory, name: str | None, at: str | None) -> Source:
    """The snapshot that is meant, after all checks that need no more than the object store.

    Raises:
        RefusedError: there is none, or it may not be restored.
    """
    store, now = SnapshotStore(known.store, known.uid), time.time()
    found = store.catalogue()
    snapshot = plan.chosen(found.snapshots, name, at, now)
    try:
        metadata = store.metadata(snapshot.name)
    except BrokenSnapshotError as error:
        raise RefusedError(str(error)) from None
    plan.check(
        snapshot, metadata, size=found.sizes[snapshot.name], uids=(known.uid,), etcd=ETCD[etcd_of(known)], now=now
    )
    told = (
        f"snapshot  {snapshot.name}, {span(now - metadata.time)} old",
        f"holds     revision {metadata.revision}, {metadata.keys} keys, {readable(metadata.bytes)}",
        f"tested    {verdict(store.proof(snapshot.name), now)}",
    )
    survivor = metadata.member if metadata.reason is Reason.SURVIVOR else None
    key = store.keys.database(snapshot.name)
    return Source(key, metadata.sha256, metadata.revision, told, metadata.time, survivor=survivor)


def brought(known: Memory, file: Path, services: str | None = None) -> Source:
    """A file as `make fetch-snapshot` and `etcdctl snapshot save` write it, or a member's own `member/snap/db`.

    Args:
        services: the stack's range for Services, where it is known.

    Raises:
        RefusedError: it is not whole, a newer etcd's, of another range for Services, or its Secrets are closed with
            another key than the stack's.
    """
    try:
        found = inspect(binary("etcdutl"), file, bare=True)
        held = summary(file)
    except (OSError, DamagedError, DatabaseError, TookTooLongError) as error:
        raise RefusedError(f"FROM={file}: {error}") from None
    plan.refuse_newer(str(file), found.etcd, ETCD[etcd_of(known)])
    if services and held.api_address and held.api_address != failover.address(services):
        # Pods would ask for the API and for DNS at addresses that certificates and kubelets do not have.
        raise RefusedError(
            f"FROM={file}: its Service kubernetes has {held.api_address}, and this stack's kube-ha:network.serviceCidr"
            f" is {services}. Services keep their addresses: restore it into a stack with the old cluster's range"
        )
    told = (
        f"file      {file}, {'the database of a member, its pages are sound' if is_bare(file) else 'whole'}",
        f"holds     revision {found.revision}, {found.keys} keys, {readable(found.bytes)}",
        f"keys      {fit(known, held, file)}",
        *(f"brings    {kind}: {listed(names)}" for kind, names in held.names.items()),
    )
    return Source(SnapshotKeys(known.uid).brought(found.sha256), found.sha256, found.revision, told, None, file)


def etcd_of(known: Memory) -> str:
    """The minor version of etcd that the stack was told to run."""
    told = size.read(known.store)
    return (told and told.etcd) or FORMER


def fit(known: Memory, held: Summary, file: Path) -> str:
    """Whether the stack can read the Secrets of a file, in words.

    Raises:
        RefusedError: it cannot. No API server would become ready on it.
    """
    if held.secret is None or not held.secret.startswith(ENCRYPTED):
        return "none are needed: " + ("it holds no Secret" if held.secret is None else "its Secrets are not encrypted")
    try:
        stored = recovery_keys.newest(known)
    except CloudError as error:
        return f"not tried, as the stack's own cannot be read: {error}"
    if stored is None:
        return "not tried: no control plane node has stored the stack's own yet"
    provider, _, name, box = held.secret.removeprefix(ENCRYPTED).split(b":", 3)
    key = encryption.named(json.loads(stored[1])[recovery.ENCRYPTION]).get(name.decode(errors="replace"))
    if provider == b"secretbox" and key is not None and secretbox.opens(base64.b64decode(key), box):
        return "the stack's own open its Secrets"
    raise RefusedError(
        f"FROM={file}: its Secrets are encrypted with a key that this stack does not have, and no API server starts on"
        " them. A stack takes the keys of another cluster before its first up: make recovery-keys there, make"
        " adopt-keys here (docs/snapshots.md)"
    )


def listed(names: list[str]) -> str:
    """The first of many names."""
    rest = len(names) - SHOWN
    return ", ".join(names[:SHOWN]) + (f" and {rest} more" if rest > 0 else "")
