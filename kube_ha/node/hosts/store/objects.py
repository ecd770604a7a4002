"""The agent's `ObjectStore` interface on top of the store's etcd and files.

Each object has two keys in etcd, which change in one transaction:

    m/<key>   the metadata. Its text is the object's ETag, and is different for every write.
    d/<key>   the content of a small object. For a large object it is empty, and the metadata names a file.

Reads are linearizable, so without a quorum they fail and never report an object as absent.
"""

import builtins
import io
import secrets
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import IO, Any, Final, Self

from kube_ha.node.base.cloud import AccessDeniedError, ConflictError, NotFoundError, StoredObject
from kube_ha.node.hosts import layout
from kube_ha.node.hosts.release import Roster
from kube_ha.node.hosts.store.etcd_client import EtcdClient
from kube_ha.node.hosts.store.file_client import FileClient
from kube_ha.node.hosts.store.tls import Credentials

INLINE_BYTES: Final = 4096
"""Largest backup object that is kept in etcd. A day of the change log has 20,000 objects."""
INLINE_JSON_BYTES: Final = 256 * 1024
"""Largest JSON object that is kept in etcd. Locks and records must not depend on files."""
PAGE: Final = 2000


@dataclass(frozen=True)
class Metadata:
    nonce: str
    size: int
    modified: float
    retain_until: float
    file: str

    def __str__(self) -> str:
        return f"{self.nonce} {self.size} {self.modified} {self.retain_until} {self.file}"

    @classmethod
    def parse(cls, text: str) -> Self:
        nonce, size, modified, retain_until, file = text.split(" ")
        return cls(nonce, int(size), float(modified), float(retain_until), file)


class Objects:
    """The embedded store. Every method raises `CloudError`. `addresses` returns the members in order of preference."""

    def __init__(self, credentials: Credentials, addresses: Callable[[], Sequence[str]]) -> None:
        self.etcd = EtcdClient(credentials, addresses)
        self.files = FileClient(credentials, addresses)

    def get(self, key: str) -> tuple[bytes, str]:
        target = io.BytesIO()
        etag = self._read(key, target)
        return target.getvalue(), etag

    def download(self, key: str, path: str) -> None:
        with Path(path).open("wb") as target:
            self._read(key, target)

    def put(
        self, key: str, content: bytes, *, if_absent: bool = False, if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str:  # fmt: skip
        inline = len(content) <= (INLINE_JSON_BYTES if key.endswith(".json") else INLINE_BYTES)
        file = "" if inline else self.files.write(lambda: io.BytesIO(content))[0]
        etag = self._new_etag(len(content), retain_until, file)
        self._replace(key, _puts(key, etag, content if inline else b""), "" if if_absent else if_match)
        return etag

    def rewrite(self, key: str, content: bytes, times: Metadata) -> None:
        """Store an object in another encoding, even if it is locked. Its time and its lock are those of `times`."""
        file = "" if len(content) <= INLINE_BYTES else self.files.write(lambda: io.BytesIO(content))[0]
        etag = str(replace(times, nonce=secrets.token_hex(8), size=len(content), file=file))
        self.etcd.write("kv/txn", {"success": _puts(key, etag, b"" if file else content)})

    def upload(self, key: str, path: str, *, retain_until: float | None = None) -> None:
        file, size = self.files.write(lambda: Path(path).open("rb"))  # noqa: SIM115 - `write` closes it
        self._replace(key, _puts(key, self._new_etag(size, retain_until, file), b""), None)

    def delete(self, key: str) -> None:
        self._replace(key, [{"request_delete_range": {"key": _encode(f"{part}/{key}")}} for part in "md"], None)

    def scan(self, prefix: str, start: str = "") -> Iterator[tuple[str, Metadata]]:
        """Yield the key and metadata of each object below `prefix`, in order, beginning at the key `start`."""
        request: dict[str, Any] = {
            "key": _encode(f"m/{max(prefix, start)}"),
            "range_end": _encode(f"m/{prefix}".encode() + b"\xff"),
            "limit": PAGE,
        }
        while True:
            page = self.etcd.read("kv/range", request)
            for entry in page.get("kvs", ()):
                yield b64decode(entry["key"]).decode()[2:], Metadata.parse(b64decode(entry["value"]).decode())
            if not page.get("more"):
                return
            # Read all pages at the revision of the first page.
            following = _encode(b64decode(page["kvs"][-1]["key"]) + b"\0")
            request = {"revision": page["header"]["revision"], **request, "key": following}

    def list(self, prefix: str) -> builtins.list[StoredObject]:
        return [StoredObject(key, entry.size, str(entry), entry.modified) for key, entry in self.scan(prefix)]

    def _new_etag(self, size: int, retain_until: float | None, file: str) -> str:
        return str(Metadata(secrets.token_hex(8), size, round(self.files.time(), 3), float(retain_until or 0), file))

    def _read(self, key: str, target: IO[bytes]) -> str:
        ranges = [{"request_range": {"key": _encode(f"{part}/{key}")}} for part in "md"]
        responses = self.etcd.read("kv/txn", {"success": ranges})["responses"]
        etag, content = (_value(response["response_range"]) for response in responses)
        if not etag:
            raise NotFoundError(f"the store has no object {key}")
        if file := Metadata.parse(etag.decode()).file:
            self.files.read(file, target)
        else:
            target.write(content)
        return etag.decode()

    def _replace(self, key: str, operations: Sequence[Any], expected: str | None) -> None:
        """Change an object if its ETag is `expected`. An empty ETag stands for no object, and None for any ETag."""
        name = _encode(f"m/{key}")
        while True:
            etag = _value(self.etcd.read("kv/range", {"key": name})).decode()
            if expected not in (None, etag):
                raise ConflictError(f"another writer has changed {key}")
            if etag and (until := Metadata.parse(etag).retain_until) and until > self.files.time():
                raise AccessDeniedError(f"{key} is locked until its retention period ends")
            unchanged = {"target": "VALUE", "value": _encode(etag)} if etag else {"target": "VERSION", "version": 0}
            request = {"compare": [{"key": name, "result": "EQUAL", **unchanged}], "success": operations}
            if self.etcd.write("kv/txn", request).get("succeeded"):
                return


def connect(own_address: str) -> Objects:
    """Return this host's client for the store. It prefers the member on this host."""

    def addresses() -> list[str]:
        return sorted(Roster.read().members, key=lambda address: address != own_address)

    return Objects(Credentials(layout.STORE_CREDENTIALS), addresses)


def _puts(key: str, etag: str, content: bytes) -> list[dict[str, Any]]:
    values = {f"m/{key}": etag.encode(), f"d/{key}": content}
    return [{"request_put": {"key": _encode(name), "value": _encode(value)}} for name, value in values.items()]


def _encode(value: str | bytes) -> str:
    return b64encode(value.encode() if isinstance(value, str) else value).decode()


def _value(response: dict[str, Any]) -> bytes:
    return b64decode(response["kvs"][0].get("value", "")) if response.get("kvs") else b""
