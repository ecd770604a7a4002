"""A fake cloud that uses the local provider's object store, with timestamps, conditional writes and locks."""

import builtins
import shutil
import time
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import IO

from kube_ha.local.cloud.objects import Bucket, Condition, Entry, PreconditionError, RetainedError
from kube_ha.node.backup.snapshots import Snapshot, SnapshotKeys
from kube_ha.node.base.cloud import AccessDeniedError, CloudError, ConflictError, Instance, NotFoundError, StoredObject
from tests.support.agent.memory_cloud import MemoryCloud

CHUNK = 1024**2


class BucketCloud(MemoryCloud):
    """`Cloud` for tests. Several machines may share `bucket`."""

    def __init__(self, instance: Instance, bucket: Bucket, secrets: dict[str, bytes] | None = None) -> None:
        super().__init__(instance, {}, secrets)
        self.bucket = bucket
        self.full = False

    def get(self, key: str) -> tuple[bytes, str]:
        entry, file = self._open(key)
        with file:
            return file.read(), entry.etag

    def put(
        self, key: str, content: bytes, *, if_absent: bool = False, if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str:  # fmt: skip
        return self._write(key, iter([content]), Condition(if_absent, if_match), retain_until)

    def delete(self, key: str) -> None:
        self._answer()
        try:
            self.bucket.delete(key)
        except RetainedError as error:
            raise AccessDeniedError(str(error)) from None

    def list(self, prefix: str) -> builtins.list[StoredObject]:
        self._answer()
        return [StoredObject(e.key, e.size, e.etag, e.modified) for e in self.bucket.list(prefix)]

    def upload(self, key: str, path: str, *, retain_until: float | None = None) -> None:
        if self.full:
            raise CloudError("507: the store is full")
        with Path(path).open("rb") as file:
            self._write(key, iter(partial(file.read, CHUNK), b""), Condition(), retain_until)

    def download(self, key: str, path: str) -> None:
        with self._open(key)[1] as file, Path(path).open("wb") as target:
            shutil.copyfileobj(file, target, CHUNK)

    def _open(self, key: str) -> tuple[Entry, IO[bytes]]:
        self._answer()
        try:
            return self.bucket.open(key)
        except KeyError:
            raise NotFoundError(key) from None

    def _write(self, key: str, content: Iterator[bytes], condition: Condition, retain_until: float | None) -> str:
        self._answer()
        try:
            return self.bucket.put(key, content, condition, retain_until or 0).etag
        except PreconditionError as error:
            raise ConflictError(str(error)) from None
        except RetainedError as error:
            raise AccessDeniedError(str(error)) from None


def age(bucket: Bucket, name: str, uid: str, seconds: float) -> str:
    """Rename a snapshot so that it appears `seconds` older, and return the new name."""
    old = Snapshot.parse(name)
    assert old is not None
    new = Snapshot(int(old.time - seconds), old.revision).name
    for key in (SnapshotKeys(uid).database, SnapshotKeys(uid).metadata):
        entry, file = bucket.open(key(name))
        with file:
            bucket.put(key(new), iter([file.read()]), retain_until=entry.retain_until and time.time() + 60)
        bucket.delete(key(name), force=True)
    return new
