"""A stack's object store and the cluster that it is the memory of, as whoever owns the stack reaches them."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, Protocol

from kube_ha.cli import cloud_commands
from kube_ha.cli.deletion import declared
from kube_ha.cli.engine import Engine, EngineError
from kube_ha.components.registry import Cloud, Management
from kube_ha.local.provider.bucket_client import BucketClient
from kube_ha.local.provider.client import CloudRefusalError, UnreachableError
from kube_ha.node.agent.cloud import AccessDeniedError, CloudError, ConflictError, NotFoundError, StoredObject

_ERRORS: Final[dict[int, type[CloudError]]] = {403: AccessDeniedError, 404: NotFoundError, 412: ConflictError}

OF_THE_CLOUD: Final = {
    Cloud.AWS: ("AWS Backup (aws backup start-restore-job)", "the audit log in CloudWatch Logs"),
    Cloud.AZURE: ("Azure Backup (az dataprotection backup-instance restore)", "the audit log in Log Analytics"),
    Cloud.GCP: ("Backup for GKE (gcloud beta container backup-restore restores create)", "Cloud Audit Logs"),
}
"""A managed control plane's substitutes for snapshots, and of changes."""


class Store(Protocol):
    """The part of the agent's `Cloud` that is its object store, and what only an owner may. Raises `CloudError`."""

    def get(self, key: str) -> tuple[bytes, str]: ...

    def put(
        self, key: str, content: bytes, *, if_absent: bool = False, if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str: ...  # fmt: skip

    def delete(self, key: str) -> None: ...

    def list(self, prefix: str) -> list[StoredObject]: ...

    def download(self, key: str, path: str) -> None: ...

    def upload(self, key: str, path: str) -> None: ...

    def unwrap(self, wrapped: bytes) -> bytes:
        """Unwrap data that a machine had its cloud wrap."""


class LocalStore:
    """`Store` by the local cloud's control API."""

    def __init__(self, bucket: BucketClient) -> None:
        self._bucket = bucket

    def get(self, key: str) -> tuple[bytes, str]:
        """Content and etag."""
        with _as_cloud_errors():
            return self._bucket.get(key)

    def put(
        self, key: str, content: bytes, *, if_absent: bool = False, if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str:  # fmt: skip
        """Write an object, conditionally if asked, locked until a Unix time if asked; its etag."""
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
        """Delete an object; one that is gone is fine."""
        with _as_cloud_errors():
            self._bucket.delete(key)

    def list(self, prefix: str) -> list[StoredObject]:
        """Objects whose key starts with `prefix`, sorted by key."""
        with _as_cloud_errors():
            return [StoredObject(**entry) for entry in self._bucket.list(prefix)]

    def download(self, key: str, path: str) -> None:
        """Write an object to a file."""
        with _as_cloud_errors():
            self._bucket.download(key, Path(path))

    def upload(self, key: str, path: str) -> None:
        """Write a file to an object."""
        with _as_cloud_errors():
            self._bucket.upload(key, Path(path))

    def unwrap(self, wrapped: bytes) -> bytes:
        """Unwrap data that a machine had its cloud wrap."""
        with _as_cloud_errors():
            return self._bucket.unwrap(wrapped)


@dataclass(frozen=True)
class Memory:
    """A cluster's object store, which outlives its machines."""

    uid: str
    store: Store


def memory(engine: Engine) -> Memory:
    """Of a stack that is up.

    Raises:
        EngineError: it is not, or its store is in a cloud that this command line does not reach yet.
    """
    resources = engine.resources()
    uids = [resource["outputs"]["uid"] for resource in resources if resource["type"] == "kube-ha:index:Pki"]
    if (plane := declared(resources)) and plane.get("controlPlane") == Management.MANAGED:
        backups, log = OF_THE_CLOUD[plane["cloud"]]
        raise EngineError(
            f"stack {engine.stack}: its cloud keeps etcd to itself. Objects and volumes come back from {backups}, where"
            f" the scenario has backups: pulumi stack output backups --stack {engine.stack}. Changes are in {log}"
        )
    if not uids:
        raise EngineError(f"stack {engine.stack} is not up: make up STACK={engine.stack}")
    if plane and (store := cloud_commands.of(plane["cloud"]).store(engine)):
        return Memory(uids[0], store)
    raise EngineError(f"stack {engine.stack}: its snapshots are in a cloud that this command line does not reach")


@contextmanager
def _as_cloud_errors() -> Iterator[None]:
    try:
        yield
    except CloudRefusalError as error:
        raise _ERRORS.get(error.status, CloudError)(str(error)) from None
    except UnreachableError as error:
        raise CloudError(str(error)) from None
