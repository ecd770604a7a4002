"""Lists, uploads and prunes snapshots in the object store."""

import builtins
from dataclasses import replace
from pathlib import Path
from typing import Protocol

from pydantic import ValidationError

from kube_ha.node.backup.snapshots import (
    LEFTOVER_SECONDS,
    Catalogue,
    Metadata,
    Proof,
    Snapshot,
    SnapshotKeys,
    catalogue,
    surplus,
)
from kube_ha.node.base.cloud import AccessDeniedError, NotFoundError, StoredObject
from kube_ha.node.base.machine import Snapshots


class BrokenSnapshotError(Exception):
    """A stored snapshot or its metadata differs from what was written."""


class Objects(Protocol):
    """The object store methods needed to read and prune snapshots."""

    def get(self, key: str) -> tuple[bytes, str]: ...

    def delete(self, key: str) -> None: ...

    def list(self, prefix: str) -> builtins.list[StoredObject]: ...


class Uploads(Objects, Protocol):
    def put(
        self, key: str, content: bytes, *, if_absent: bool = False, if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str: ...  # fmt: skip

    def upload(self, key: str, path: str, *, retain_until: float | None = None) -> None: ...


class SnapshotStore:
    """The snapshots of one cluster. Every method raises `CloudError` if a request to the object store fails."""

    def __init__(self, objects: Objects, uid: str) -> None:
        self._objects = objects
        self._uid = uid
        self.keys = SnapshotKeys(uid)

    def catalogue(self) -> Catalogue:
        listing = {entry.key: entry.size for entry in self._objects.list(self.keys.prefix)}
        return catalogue(listing, self._uid)

    def metadata(self, name: str) -> Metadata:
        """Return a snapshot's metadata.

        Raises:
            NotFoundError: The snapshot does not exist.
            BrokenSnapshotError: The metadata is invalid or belongs to another cluster.
        """
        key = self.keys.metadata(name)
        try:
            metadata = Metadata.model_validate_json(self._objects.get(key)[0])
        except ValidationError as error:
            raise BrokenSnapshotError(f"{key}: {error}") from None
        if metadata.uid != self._uid:
            raise BrokenSnapshotError(
                f"the snapshot metadata {key} belongs to cluster {metadata.uid}, not to {self._uid}. Choose"
                " another snapshot"
            )
        return metadata

    def proof(self, name: str) -> Proof | None:
        """Return the result of a snapshot's last restore test, or None if it was never tested."""
        try:
            return Proof.model_validate_json(self._objects.get(self.keys.proof(name))[0])
        except NotFoundError:
            return None

    def clock(self, written: str) -> float:
        """Return the object store's current Unix time, taken from the modification time of a new object.

        `written` is the key of an object that the caller has just written.
        """
        entries = {entry.key: entry for entry in self._objects.list(written)}
        if written not in entries:
            raise NotFoundError(
                f"cannot read the object store's clock, because the newly written object {written} is missing"
                " from the bucket listing"
            )
        return entries[written].modified

    def prune(self, plan: Snapshots, now: float) -> list[str]:
        """Delete expired snapshots and incomplete uploads, and return their names."""
        current = self.catalogue()
        candidates = set(surplus(current.snapshots, plan.keep, now))
        snapshots = [
            self._with_retention(snapshot) if snapshot in candidates else snapshot for snapshot in current.snapshots
        ]
        expired = [snapshot.name for snapshot in surplus(snapshots, plan.keep, now)]
        expired += [name for name in current.leftovers if _time(name) < now - LEFTOVER_SECONDS]
        return [name for name in expired if self._delete(name)]

    def _with_retention(self, snapshot: Snapshot) -> Snapshot:
        return replace(snapshot, retain_until=self.metadata(snapshot.name).retain_until)

    def _delete(self, name: str) -> bool:
        """Delete a snapshot, metadata first, so that a crash cannot leave a listed snapshot without data."""
        try:
            for key in (self.keys.metadata(name), self.keys.proof(name), self.keys.database(name)):
                self._objects.delete(key)
        except AccessDeniedError:
            return False
        return True


def add(cloud: Uploads, keys: SnapshotKeys, metadata: Metadata, snapshot: Snapshot, path: Path) -> None:
    retain_until = metadata.retain_until or None
    key = keys.database(snapshot.name)
    cloud.upload(key, str(path), retain_until=retain_until)
    stored = {entry.key: entry.size for entry in cloud.list(key)}.get(key)
    if stored != metadata.bytes:
        raise BrokenSnapshotError(
            f"the upload of snapshot {key} failed: the agent uploaded {metadata.bytes} bytes, but the stored size"
            f" is {stored}"
        )
    cloud.put(keys.metadata(snapshot.name), metadata.encode(), retain_until=retain_until)


def _time(name: str) -> float:
    snapshot = Snapshot.parse(name)
    return snapshot.time if snapshot else 0.0
