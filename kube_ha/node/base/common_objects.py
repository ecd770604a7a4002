"""Reads and updates the bucket objects that all etcd members share, such as the request to restore a snapshot."""

import builtins
import json
from collections.abc import Callable
from contextlib import suppress
from typing import Protocol, TypeVar

from kube_ha.node.backup.restore import Progress, RestoreKeys
from kube_ha.node.base.cloud import ConflictError, NotFoundError, StoredObject
from kube_ha.node.base.step import NotYetError
from kube_ha.node.etcd.lock import Store
from kube_ha.node.etcd.record import Encrypted, Keys, Record, RestoreOrder, Stored

StoredT = TypeVar("StoredT", bound=Stored)


class ListableStore(Store, Protocol):
    def list(self, prefix: str) -> builtins.list[StoredObject]: ...


def read_record(store: Store, uid: str) -> tuple[Record | None, str | None]:
    """Return the cluster's etcd membership record from the bucket with its ETag, or (None, None) if it is missing.

    Raises:
        NotYetError: The stored record is invalid.
    """
    key = Keys(uid).record
    try:
        content, etag = store.get(key)
        return Record.model_validate_json(content), etag
    except NotFoundError:
        return None, None
    except ValueError as error:
        raise NotYetError(
            f"the object {key} in the bucket is not a valid etcd membership record. Delete the object, and"
            f" the etcd members will recreate it. The validation error was: {error}"
        ) from None


def read_order(store: Store, uid: str) -> RestoreOrder | None:
    """Return the request to restore etcd from a snapshot, or None if the bucket has no request or it was cancelled."""
    try:
        content, _ = store.get(Keys(uid).restore)
    except NotFoundError:
        return None
    order = RestoreOrder.model_validate_json(content)
    return None if order.withdrawn else order


def read_encrypted(store: Store, uid: str) -> Encrypted | None:
    """Read from the bucket which encryption key protects all Kubernetes Secrets in etcd.

    Return None if the bucket has no such record. A record from before the last etcd restore is outdated, and also gives
    None.
    """
    order = read_order(store, uid)
    try:
        encrypted = Encrypted.model_validate_json(store.get(Keys(uid).encrypted)[0])
    except NotFoundError:
        return None
    return encrypted if encrypted.generation == (order.generation if order else 0) else None


def update_object(store: Store, key: str, model: type[StoredT], update: Callable[[StoredT], StoredT]) -> StoredT:
    """Apply `update` to the bucket object at `key`, and return the new value.

    If another machine changes the object in the meantime, read the object again and retry.
    """
    while True:
        content, etag = store.get(key)
        old = model.model_validate_json(content)
        new = update(old)
        if new == old:
            return old
        with suppress(ConflictError):
            store.put(key, new.encode(), if_match=etag)
            return new


def restored_by(store: Store, uid: str, order: RestoreOrder, member: str) -> str | None:
    """Return the random ID that an etcd member stored in the bucket when it restored the requested snapshot.

    The ID identifies the disk that holds the restored data. Return None if the member has not restored the snapshot.
    """
    if (nonce := order.restored.get(member)) is not None:
        return nonce
    try:
        return str(json.loads(store.get(Keys(uid).restored(order.generation, member))[0])["nonce"])
    except NotFoundError:
        return None


def read_progress(cloud: ListableStore, uid: str, order: RestoreOrder) -> Progress:
    keys = RestoreKeys(uid, order.generation)
    listed = (entry.key for entry in cloud.list(keys.prefix))
    return Progress.read(order, uid, {key: cloud.get(key)[0] if keys.has_content(key) else b"" for key in listed})
