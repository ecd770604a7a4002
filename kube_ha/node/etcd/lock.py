"""Cluster-wide lock that allows one etcd membership change or machine replacement at a time.

The lock uses conditional writes to the object store and never compares the clocks of two machines. A waiting machine
takes over when it has seen no write for the lock's duration, measured on its own clock. The holder renews the lock
before each action, so a holder that has lost the lock stops.
"""

import secrets
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Protocol

from kube_ha.node.base.cloud import CloudError, ConflictError, NotFoundError
from kube_ha.node.etcd.record import Lock


class LockedError(Exception):
    """Another machine holds the lock."""


class LockLostError(Exception):
    """Another machine took over the lock while this machine held it."""


class Store(Protocol):
    """Object store operations that the lock needs."""

    def get(self, key: str) -> tuple[bytes, str]: ...

    def put(
        self, key: str, content: bytes, *, if_absent: bool = False, if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str: ...  # fmt: skip


class ClusterLock:
    """One machine's client for the cluster-wide lock in the object store.

    `holder` is the machine's name. A replacement machine has the same name, so it inherits a lock from the old machine.
    """

    def __init__(self, store: Store, key: str, holder: str, clock: Callable[[], float] = time.monotonic) -> None:
        self._store = store
        self._key = key
        self._holder = holder
        self._clock = clock
        self._etag: str | None = None
        self._held: Lock | None = None
        self._watched: tuple[str, float] | None = None
        self._left_behind: str | None = None

    @property
    def left_behind(self) -> bool:
        """Whether the last attempt to release the lock failed because the object store was unavailable.

        `release_stale` tries the release again.
        """
        return self._left_behind is not None

    @contextmanager
    def hold(self, purpose: str, seconds: float) -> Iterator[None]:
        """Hold the lock during the `with` block, then release it.

        If this machine already held the lock for another purpose, the lock stays held after the block.

        Raises:
            LockedError: Another machine holds the lock. The message names the holder and the purpose.
            CloudError: The store is unavailable.
        """
        before = self.acquire(purpose, seconds)
        try:
            yield
        finally:
            if before is None or before.purpose == purpose:
                self.release()

    @contextmanager
    def hold_while_alive(self, purpose: str, seconds: float) -> Iterator[None]:
        """Hold the lock during the `with` block, and renew it in a background thread.

        If this process dies, another machine can take over the lock after `seconds`. The block keeps running if the
        lock is lost, so use this method only for work that two machines can safely do at the same time.
        """
        finished = threading.Event()

        def renew() -> None:
            while not finished.wait(seconds / 4):
                with suppress(CloudError, LockLostError):
                    self.confirm()

        with self.hold(purpose, seconds):
            renewer = threading.Thread(target=renew, daemon=True)
            renewer.start()
            try:
                yield
            finally:
                finished.set()
                renewer.join()

    def acquire(self, purpose: str, seconds: float) -> Lock | None:
        """Acquire the lock, or raise `LockedError` if another machine holds it.

        Normally return None. If this machine already held the lock, return the lock's previous state. The lock then
        keeps its previous purpose.
        """
        current, etag = self.read()
        held_by_self = current is not None and current.holder == self._holder
        # Do not continue a hold that this machine failed to release.
        earlier_hold = current if held_by_self and current is not None and current.nonce != self._left_behind else None
        if current is not None and self._blocks(current, etag):
            raise LockedError(f"{current.holder} holds the cluster's lock for the operation {current.purpose!r}")
        new_lock = Lock(
            holder=self._holder,
            purpose=earlier_hold.purpose if earlier_hold else purpose,
            nonce=secrets.token_hex(8),
            seconds=max(seconds, earlier_hold.seconds) if earlier_hold else seconds,
        )
        try:
            self._etag = self._put(new_lock, etag)
        except ConflictError:
            raise LockedError(
                "cannot acquire the cluster's lock, because another machine acquired it at the same time"
            ) from None
        self._held = new_lock
        return earlier_hold

    def confirm(self) -> None:
        """Renew the lock before an action that requires it.

        Raises:
            LockLostError: The lock was taken over or was never held.
        """
        if self._held is None or self._etag is None:
            raise LockLostError(
                "this machine cannot continue the operation, because it does not hold the cluster's lock"
            )
        renewed = self._held.model_copy(update={"nonce": secrets.token_hex(8)})
        try:
            self._etag = self._put(renewed, self._etag)
        except ConflictError:
            self._held = self._etag = None
            raise LockLostError(
                "this machine cannot continue the operation, because another machine took over the cluster's lock"
            ) from None
        self._held = renewed

    def release(self) -> None:
        if self._held is None or self._etag is None:
            return
        held, self._held = self._held, None
        self._left_behind = held.nonce
        try:
            self._put(_free(held), self._etag)
        except ConflictError:
            self._etag = None
        self._left_behind = None

    def is_taken(self) -> bool:
        """Return whether `acquire` would fail now, because another machine holds the lock."""
        current, etag = self.read()
        return current is not None and self._blocks(current, etag)

    def release_inherited(self, purpose: str) -> bool:
        """Release the lock if an earlier machine or process of this name took it for `purpose`. Return whether so."""
        current, _ = self.read()
        if current is None or current.holder != self._holder or current.purpose != purpose:
            return False
        self.acquire(purpose, current.seconds)
        self.release()
        return True

    def release_stale(self, keep_purpose: str) -> None:
        """Release a lock that this machine holds but no longer uses. Other machines then need not wait for it to
        expire.

        Such a lock remains after a failed release, or from an earlier agent process. A lock from an earlier process is
        kept if its purpose is `keep_purpose`.

        Raises:
            CloudError: The store is unavailable.
        """
        current, etag = self.read()
        if self._held is not None or current is None or current.holder != self._holder:
            return
        if current.nonce == self._left_behind or current.purpose != keep_purpose:
            # A conflict means that another machine has taken over the lock.
            with suppress(ConflictError):
                self._put(_free(current), etag)
        self._left_behind = None

    def read(self) -> tuple[Lock | None, str | None]:
        """Return the stored lock and its ETag, or `(None, None)` if the lock was never held."""
        try:
            content, etag = self._store.get(self._key)
        except NotFoundError:
            return None, None
        return Lock.model_validate_json(content), etag

    def _blocks(self, current: Lock, etag: str | None) -> bool:
        return current.holder not in ("", self._holder) and not self._abandoned(current, etag)

    def _abandoned(self, current: Lock, etag: str | None) -> bool:
        now = self._clock()
        if etag is None or self._watched is None or self._watched[0] != etag:
            self._watched = (etag or "", now)
            return False
        return now - self._watched[1] > current.seconds

    def _put(self, lock: Lock, etag: str | None) -> str:
        return self._store.put(self._key, lock.encode(), if_absent=etag is None, if_match=etag)


def _free(held: Lock) -> Lock:
    return Lock(holder="", purpose="", nonce=secrets.token_hex(8), seconds=held.seconds)
