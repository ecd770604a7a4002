"""Access to a cluster's object store with the credentials of the stack's owner."""

import builtins
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, Protocol

from kube_ha.local.clients.bucket_client import BucketClient
from kube_ha.local.clients.client import CloudRefusalError, UnreachableError
from kube_ha.node.base.cloud import AccessDeniedError, CloudError, ConflictError, NotFoundError, StoredObject

_ERRORS: Final[dict[int, type[CloudError]]] = {403: AccessDeniedError, 404: NotFoundError, 412: ConflictError}


class Store(Protocol):
    """The CLI's interface to a cluster's bucket and to the cloud's key service. Methods raise `CloudError`."""

    def get(self, key: str) -> tuple[bytes, str]: ...

    def put(
        self, key: str, content: bytes, *, if_absent: bool = False, if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str: ...  # fmt: skip

    def delete(self, key: str) -> None: ...

    def list(self, prefix: str) -> builtins.list[StoredObject]: ...

    def download(self, key: str, path: str) -> None: ...

    def upload(self, key: str, path: str) -> None: ...

    def unwrap(self, wrapped: bytes) -> bytes:
        """Decrypt data that a machine encrypted with the cloud's key service."""


class LocalStore:
    def __init__(self, bucket: BucketClient) -> None:
        self._bucket = bucket

    def get(self, key: str) -> tuple[bytes, str]:
        """Return the object's content and ETag."""
        with _as_cloud_errors():
            return self._bucket.get(key)

    def put(
        self, key: str, content: bytes, *, if_absent: bool = False, if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str:  # fmt: skip
        """Write an object and return its ETag. `retain_until` locks the object until that Unix time."""
        headers = (
            {} if retain_until is None else {"X-Retain-Until": datetime.fromtimestamp(retain_until, UTC).isoformat()}
        )
        if if_absent:
            headers["If-None-Match"] = "*"
        if if_match is not None:
            headers["If-Match"] = if_match
        with _as_cloud_errors():
            return self._bucket.put(key, content, headers)

    def delete(self, key: str) -> None:
        """Delete an object. A missing object is not an error."""
        with _as_cloud_errors():
            self._bucket.delete(key)

    def list(self, prefix: str) -> builtins.list[StoredObject]:
        with _as_cloud_errors():
            return [StoredObject(**entry) for entry in self._bucket.list(prefix)]

    def download(self, key: str, path: str) -> None:
        with _as_cloud_errors():
            self._bucket.download(key, Path(path))

    def upload(self, key: str, path: str) -> None:
        with _as_cloud_errors():
            self._bucket.upload(key, Path(path))

    def unwrap(self, wrapped: bytes) -> bytes:
        with _as_cloud_errors():
            return self._bucket.unwrap(wrapped)


@dataclass(frozen=True)
class ClusterStorage:
    """A cluster's ID and its object store, which outlives the machines."""

    uid: str
    store: Store
    etcd: str = ""
    """Minor version of the cluster's etcd. Set only for a bucket without a stack, which no longer records it."""


@contextmanager
def _as_cloud_errors() -> Iterator[None]:
    try:
        yield
    except CloudRefusalError as error:
        raise _ERRORS.get(error.status, CloudError)(str(error)) from None
    except UnreachableError as error:
        raise CloudError(str(error)) from None
