"""Reads and updates the cluster record and the restore order, which all members share in the object store."""

import json
from collections.abc import Callable
from contextlib import suppress
from typing import TypeVar

from kube_ha.node.agent.cloud import ConflictError, NotFoundError
from kube_ha.node.agent.step import NotYetError
from kube_ha.node.etcd.lock import Store
from kube_ha.node.etcd.record import Encrypted, Keys, Record, RestoreOrder, Stored

StoredT = TypeVar("StoredT", bound=Stored)


def read_record(store: Store, uid: str) -> tuple[Record | None, str | None]:
    """Return the cluster record and its ETag, or (None, None) if missing. Raises `NotYetError` if invalid."""
    key = Keys(uid).record
    try:
        content, etag = store.get(key)
        return Record.model_validate_json(content), etag
    except NotFoundError:
        return None, None
    except ValueError as error:
        raise NotYetError(
            f"{key} is not a valid cluster record. Delete it so that the members recreate it ({error})"
        ) from None


def read_order(store: Store, uid: str) -> RestoreOrder | None:
    """Return the restore order, or None if there is no order or it was withdrawn."""
    try:
        content, _ = store.get(Keys(uid).restore)
    except NotFoundError:
        return None
    order = RestoreOrder.model_validate_json(content)
    return None if order.withdrawn else order


def read_encrypted(store: Store, uid: str) -> Encrypted | None:
    """Return the record of the key that encrypts all Secrets, or None if it is missing or predates the last restore."""
    order = read_order(store, uid)
    try:
        encrypted = Encrypted.model_validate_json(store.get(Keys(uid).encrypted)[0])
    except NotFoundError:
        return None
    return encrypted if encrypted.generation == (order.generation if order else 0) else None


def update_object(store: Store, key: str, model: type[StoredT], update: Callable[[StoredT], StoredT]) -> StoredT:
    """Update a shared object with compare-and-swap, retrying on conflict. Return the new value."""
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
    """Return the nonce that a member recorded when it restored the snapshot, or None if it has not restored it."""
    if (nonce := order.restored.get(member)) is not None:
        return nonce
    try:
        return str(json.loads(store.get(Keys(uid).restored(order.generation, member))[0])["nonce"])
    except NotFoundError:
        return None
