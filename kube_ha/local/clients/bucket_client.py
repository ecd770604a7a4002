"""Access a local stack's bucket from the host, through the API of the daemon that runs the local cloud."""

import builtins
import json
import shutil
from collections.abc import Mapping
from pathlib import Path
from typing import Any
from urllib.parse import quote

from kube_ha.local.clients.client import Client

CHUNK = 1024**2


class BucketClient:
    """Client for one bucket. Every method can raise `CloudRefusalError` or `UnreachableError`."""

    def __init__(self, client: Client, stack: str, bucket: str) -> None:
        self._client = client
        self._path = f"/v1/stacks/{quote(stack, safe='')}/buckets/{quote(bucket, safe='')}/objects"

    def list(self, prefix: str) -> builtins.list[dict[str, Any]]:
        """Return `key`, `size`, `etag` and `modified` of each object under `prefix`, sorted by key."""
        return list(json.loads(self._call("GET", f"{self._path}?prefix={quote(prefix, safe='')}")[0]))

    def get(self, key: str) -> tuple[bytes, str]:
        return self._call("GET", f"{self._path}/{quote(key)}")

    def put(self, key: str, content: bytes, headers: Mapping[str, str]) -> str:
        """Write an object and return its ETag. `headers` may set `If-Match: <etag>` or `If-None-Match: *`."""
        return self._call("PUT", f"{self._path}/{quote(key)}", content, headers)[1]

    def delete(self, key: str) -> None:
        """Delete an object. A missing object is not an error."""
        self._call("DELETE", f"{self._path}/{quote(key)}")

    def download(self, key: str, path: Path) -> None:
        with self._client.exchange("GET", f"{self._path}/{quote(key)}") as response, path.open("wb") as file:
            shutil.copyfileobj(response, file, CHUNK)

    def upload(self, key: str, path: Path) -> None:
        size = {"Content-Length": str(path.stat().st_size)}
        with (
            path.open("rb") as file,
            self._client.exchange("PUT", f"{self._path}/{quote(key)}", file, size) as response,
        ):
            response.read()

    def unwrap(self, wrapped: bytes) -> bytes:
        """Decrypt data that a local machine encrypted with the local cloud's key (`POST /v1/wrap`)."""
        return self._call("POST", "/v1/unwrap", wrapped)[0]

    def _call(
        self, method: str, path: str, body: bytes | None = None, headers: Mapping[str, str] | None = None
    ) -> tuple[bytes, str]:
        with self._client.exchange(method, path, body, headers) as response:
            return response.read(), response.headers.get("ETag", "")
