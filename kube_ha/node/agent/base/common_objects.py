"""The record and the restore order in the object store, which all members read and change at once."""

import json
from collections.abc import Callable
from contextlib import suppress
from typing import TypeVar

from kube_ha.node.agent.cloud import ConflictError, NotFoundError
from kube_ha.node.agent.step import NotYetError
from kube_ha.node.etcd.lock import Store
from kube_ha.node.etcd.record import Encrypted, Keys, Record, RestoreOrder, Stored

Kept = TypeVar("Kept", bound=Stored)


def read_record(store: Store, uid: str) -> tuple[Record | None, str | None]:
    """The record, with its etag; None where there is none. Raises `NotYetError` where it is something else."""
    key = Keys(uid).record
    try:
        content, etag = store.get(key)
        return Record.model_validate_json(content), etag
    except NotFoundError:
        return None, None
    except ValueError as error:
        raise NotYetError(f"{key} is no record: delete it, and members write it again ({error})") from None


def read_order(store: Store, uid: str) -> RestoreOrder | None:
    """The order that holds, if any."""
    try:
        content, _ = store.get(Keys(uid).restore)
    except NotFoundError:
        return None
    order = RestoreOrder.model_validate_json(content)
    return None if order.withdrawn else order


def read_encrypted(store: Store, uid: str) -> Encrypted | None:
    """With which key everything is encrypted, as far as that is still so."""
    order = read_order(store, uid)
    try:
        found = Encrypted.model_validate_json(store.get(Keys(uid).encrypted)[0])
    except NotFoundError:
        return None
    return found if found.generation == (order.generation if order else 0) else None


def change(store: Store, key: str, kind: type[Kept], how: Callable[[Kept], Kept]) -> Kept:
    """Change an object that others change as well; what it is now."""
    while True:
        content, etag = store.get(key)
        old = kind.model_validate_json(content)
        new = how(old)
        if new == old:
            return old
        with suppress(ConflictError):
            store.put(key, new.encode(), if_match=etag)
            return new


def restored_by(store: Store, uid: str, order: RestoreOrder, member: str) -> str | None:
    """A member's record of having restored the ordered snapshot; None if it has not."""
    if (nonce := order.restored.get(member)) is not None:
        return nonce
    try:
        return str(json.loads(store.get(Keys(uid).restored(order.generation, member))[0])["nonce"])
    except NotFoundError:
        return None
