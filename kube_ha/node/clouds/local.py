"""The agent's cloud adapter for machines that run on the local provider.

It calls the HTTP API that the provider offers to its machines (`kube_ha/local/cloud/machine_api.py`).
"""

import builtins
import http.client
import json
import shutil
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import MISSING, fields
from datetime import UTC, datetime
from pathlib import Path
from typing import IO, Any, Final
from urllib.parse import quote

from kube_ha.node.base.cloud import (
    AccessDeniedError,
    Cloud,
    CloudError,
    ConflictError,
    Instance,
    KnownMachine,
    NotFoundError,
    StoredObject,
)
from kube_ha.node.base.messages import describe_error

HOST: Final = "169.254.169.254"

TIMEOUT: Final = 5.0
"""Timeout in seconds for requests to the local provider's API, other than file transfers."""

TRANSFER_TIMEOUT: Final = 60.0
"""Seconds without any data after which a file upload or download fails."""

_ERRORS: Final[Mapping[int, type[CloudError]]] = {
    403: AccessDeniedError,
    404: NotFoundError,
    412: ConflictError,
}


def connect(bucket: str) -> Cloud:
    return Local(bucket)


class Local:
    """The `Cloud` adapter for the local provider. Only tests change `host`."""

    def __init__(self, bucket: str, host: str = HOST, port: int = 80) -> None:
        self._bucket = bucket
        self._host = host
        self._port = port

    def instance(self) -> Instance:
        response = json.loads(self._call("GET", "/v1/instance")[0])
        # Only other clouds use the fields that have a default.
        required = [field.name for field in fields(Instance) if field.default is MISSING]
        try:
            return Instance(**{name: str(response[name]) for name in required})
        except (KeyError, TypeError) as error:
            raise CloudError(
                f"the local provider's response to GET /v1/instance lacks a required field: {error}"
            ) from None

    def take_address(self, address: str) -> None:
        # The supervisor assigns the address before the machine boots, so only verify it.
        if (actual := self.instance().address) != address:
            raise CloudError(f"this machine's address is {actual}, but the machine configuration specifies {address}")

    def attach_volume(self) -> str:
        return str(json.loads(self._call("POST", "/v1/instance/volume", timeout=30)[0])["device"])

    def secret(self, name: str) -> bytes:
        return self._call("GET", f"/v1/secrets/{quote(name, safe='')}")[0]

    def keep_secret(self, name: str, content: bytes) -> None:
        self._call("PUT", f"/v1/secrets/{quote(name, safe='')}", content)

    def instances(self) -> set[str]:
        return {str(entry["id"]) for entry in json.loads(self._call("GET", "/v1/machines")[0])}

    def find_machines(self, names: Collection[str]) -> dict[str, KnownMachine]:
        return {
            entry["machine"]: KnownMachine(entry["id"], frozenset([entry["address"]]), entry["role"] == "worker")
            for entry in json.loads(self._call("GET", "/v1/machines")[0])
            if entry["machine"] in names and "address" in entry
        }

    def replace_worker(self, instance: str) -> None:
        self._call("POST", f"/v1/machines/{quote(instance, safe='')}/replace")

    def get(self, key: str) -> tuple[bytes, str]:
        return self._call("GET", self._object(key))

    def put(
        self, key: str, content: bytes, *, if_absent: bool = False, if_match: str | None = None,
        retain_until: float | None = None,
    ) -> str:  # fmt: skip
        headers = _retention(retain_until)
        if if_absent:
            headers["If-None-Match"] = "*"
        if if_match is not None:
            headers["If-Match"] = if_match
        return self._call("PUT", self._object(key), content, headers)[1]

    def delete(self, key: str) -> None:
        self._call("DELETE", self._object(key))

    def list(self, prefix: str) -> builtins.list[StoredObject]:
        content, _ = self._call("GET", f"/v1/buckets/{self._bucket}/objects?prefix={quote(prefix, safe='')}")
        return [
            StoredObject(entry["key"], int(entry["size"]), str(entry["etag"]), _unix(entry["modified"]))
            for entry in json.loads(content)
        ]

    def download(self, key: str, path: str) -> None:
        with (
            self._request("GET", self._object(key), None, {}, TRANSFER_TIMEOUT) as response,
            Path(path).open("wb") as file,
        ):
            shutil.copyfileobj(response, file, 1024 * 1024)

    def upload(self, key: str, path: str, *, retain_until: float | None = None) -> None:
        headers = {**_retention(retain_until), "Content-Length": str(Path(path).stat().st_size)}
        with (
            Path(path).open("rb") as file,
            self._request("PUT", self._object(key), file, headers, TRANSFER_TIMEOUT) as response,
        ):
            response.read()

    def wrap(self, content: bytes) -> bytes:
        return self._call("POST", "/v1/wrap", content)[0]

    def report(
        self, *, ready: bool, phase: str, message: str, certificate_days: float | None, concerns: Collection[str]
    ) -> None:
        # The local cloud of a released version rejects unknown fields, but ignores the query.
        path = f"/v1/instance/status?codes={quote(json.dumps(list(concerns)), safe='')}"
        self._json("PUT", path, {"ready": ready, "phase": phase, "message": message})

    def route(self, cidr: str, via: str | None = None) -> None:
        self._json("PUT", "/v1/routes", {"cidr": cidr} if via is None else {"cidr": cidr, "via": via})

    def routes(self) -> dict[str, str]:
        return {str(entry["cidr"]): str(entry["via"]) for entry in json.loads(self._call("GET", "/v1/routes")[0])}

    def unroute(self, cidr: str, via: str) -> None:
        self._call("DELETE", f"/v1/routes?cidr={quote(cidr, safe='')}&via={quote(via, safe='')}")

    def blackhole(self, cidr: str) -> None:
        self._json("PUT", "/v1/blackholes", {"cidr": cidr})

    def replace_me(self, reason: str) -> None:
        self._json("POST", "/v1/instance/replace", {"reason": reason})

    def ending(self) -> bool:
        # The supervisor shuts a machine down normally and systemd stops its units, so there is no lifecycle hook.
        return False

    def stay(self) -> None:
        """Do nothing, because the local provider has no lifecycle hooks."""

    def let_go(self) -> None:
        """Do nothing, because the local provider has no lifecycle hooks."""

    def _object(self, key: str) -> str:
        return f"/v1/buckets/{quote(self._bucket, safe='')}/objects/{quote(key)}"

    def _json(self, method: str, path: str, body: Mapping[str, Any]) -> None:
        self._call(method, path, json.dumps(body).encode(), {"Content-Type": "application/json"})

    def _call(
        self, method: str, path: str, body: bytes | None = None, headers: Mapping[str, str] | None = None,
        timeout: float = TIMEOUT,
    ) -> tuple[bytes, str]:  # fmt: skip
        with self._request(method, path, body, headers or {}, timeout) as response:
            return response.read(), response.headers.get("ETag", "")

    @contextmanager
    def _request(
        self, method: str, path: str, body: bytes | IO[bytes] | None, headers: Mapping[str, str], timeout: float
    ) -> Iterator[http.client.HTTPResponse]:
        """Send a request to the local provider's API on a new connection.

        Connections are not reused, because a network partition breaks open connections and the next request would fail.
        """
        connection = http.client.HTTPConnection(self._host, self._port, timeout=timeout)
        try:
            connection.request(method, path, body, dict(headers))
            response = connection.getresponse()
            if response.status >= 300:
                raise _ERRORS.get(response.status, CloudError)(
                    f"{method} {path}: {response.status} {_message(response)}"
                )
            yield response
        except (OSError, http.client.HTTPException) as error:
            raise CloudError(f"{method} {path}: {describe_error(error)}") from None
        finally:
            connection.close()


def _message(response: http.client.HTTPResponse) -> str:
    content = response.read(2000).decode(errors="replace")
    try:
        return str(json.loads(content)["error"])
    except (ValueError, KeyError, TypeError):
        return content


def _retention(until: float | None) -> dict[str, str]:
    return {} if until is None else {"X-Retain-Until": datetime.fromtimestamp(until, UTC).isoformat()}


def _unix(modified: str | float) -> float:
    return datetime.fromisoformat(modified).timestamp() if isinstance(modified, str) else float(modified)
