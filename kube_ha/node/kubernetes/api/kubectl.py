"""The agent's Kubernetes client. It normally uses the local API server, which works without the load balancer."""

import base64
import http.client
import json
import re
import ssl
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import closing
from functools import cache, lru_cache, partial
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote, urlencode

from kube_ha.node.base import cluster_ca
from kube_ha.node.base.connections import Connections, file_version
from kube_ha.node.base.messages import describe_error
from kube_ha.node.base.step import Context, Paths
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.keys.master_keys import PKI
from kube_ha.node.kubernetes.api import api_paths
from kube_ha.node.kubernetes.api.api_cache import ApiCache
from kube_ha.node.kubernetes.api.errors import ApiError

KUBECONFIG: Final = "etc/kubernetes/super-admin.conf"
TIMEOUT_SECONDS: Final = 30
READ_TIMEOUT_SECONDS: Final = 3.0
WATCH_SILENCE_SECONDS: Final = 130.0
"""Read timeout of a watch. The API server sends a bookmark about once a minute."""
TABLE: Final = "application/json;as=Table;v=v1;g=meta.k8s.io"
"""Value of the `Accept` header that asks the API server for a summary table, as kubectl prints, instead of objects."""
METADATA: Final = api_paths.METADATA
CACHED: Final = {"resourceVersion": "0"}
"""Parameters of a read that accepts a cached answer. While the objects do not change, such a read sends no request."""

Changes = tuple[list[dict[str, Any]], list[dict[str, Any]]]
"""A pair of lists: the Kubernetes objects to apply, and the objects to delete."""


class KubectlError(ApiError):
    """A kubectl command failed. The message includes kubectl's error output."""

    def __init__(self, message: str, output: str = "") -> None:
        super().__init__(message)
        self.output = output
        """Standard output that kubectl wrote before it failed."""


class KubectlTimeoutError(KubectlError):
    """The API server did not respond in time."""


class ReadError(ApiError):
    """A direct HTTPS request to the API server, made without running kubectl, failed.

    Callers catch this kind of `ApiError` to ignore a failed read without ignoring a failed command.
    """

    response = ""
    """The whole body of the response, if there was one."""


class ReadTimeoutError(ReadError):
    """The API server did not answer a direct request in time."""


TIMEOUT_ERRORS: Final = (
    "Client.Timeout",
    "context deadline exceeded",
    "request did not complete within",
    "i/o timeout",
)


class Kubectl:
    """A client for one Kubernetes API server.

    Most methods run kubectl, which costs 0.1 s of CPU time per call. For frequent checks, use `read`, `read_items` and
    `count`, which send HTTPS requests directly. The `tls` argument is a function that creates their TLS context.

    Clients with the same `session` share their connections and their cache. They also need no kubectl for `get` and
    `items` of common kinds.
    """

    def __init__(
        self,
        binary: Path,
        kubeconfig: Path,
        server: str,
        timeout_seconds: int = 20,
        *,
        tls: Callable[[], ssl.SSLContext] = cluster_ca.tls_context,
        session: tuple[Connections, ApiCache] | None = None,
    ) -> None:
        self._connections = session[0] if session else _connections(server.removeprefix("https://"), tls)
        self._cache = session[1] if session else None
        self._timeout_seconds = timeout_seconds
        timeout = f"--request-timeout={timeout_seconds}s"
        self._command = [str(binary), f"--kubeconfig={kubeconfig}", f"--server={server}", timeout]

    def __call__(self, *arguments: str, stdin: str | None = None) -> str:
        """Run kubectl and return its standard output. Raises `KubectlError`."""
        try:
            result = subprocess.run(
                [*self._command, *arguments],
                input=stdin, capture_output=True, text=True, check=False, timeout=TIMEOUT_SECONDS,
            )  # fmt: skip
        except subprocess.TimeoutExpired:
            raise KubectlTimeoutError(f"kubectl {arguments[0]} timed out after {TIMEOUT_SECONDS} s") from None
        if result.returncode != 0:
            error_type = (
                KubectlTimeoutError if any(pattern in result.stderr for pattern in TIMEOUT_ERRORS) else KubectlError
            )
            raise error_type(f"kubectl {' '.join(arguments[:3])}: {result.stderr.strip()}", result.stdout)
        return result.stdout

    def get(self, *arguments: str) -> dict[str, Any] | None:
        """Return the parsed result of `kubectl get`, or None if no object exists."""
        if self._cache is not None and (reads := api_paths.reads_for(arguments)) is not None:
            try:
                return self._get_directly(reads)
            except ReadTimeoutError as error:
                raise KubectlTimeoutError(str(error)) from None
            except ReadError:
                pass  # kubectl retries when the API server is busy, and explains other errors.
        text = self("get", "--output=json", "--ignore-not-found", *arguments)
        return json.loads(text) if text.strip() else None

    def _get_directly(self, reads: api_paths.Reads) -> dict[str, Any] | None:
        found = [
            self._request("GET", path, reads.parameters, {}, timeout=self._timeout_seconds) for path in reads.paths
        ]
        objects = [obj for page in found if page for obj in (_typed_items(page) if reads.is_list else [page])]
        for obj in objects:
            obj["metadata"].pop("managedFields", None)
        if not objects:
            return None
        return {"apiVersion": "v1", "kind": "List", "items": objects} if reads.is_list else objects[0]

    def items(self, *arguments: str) -> list[dict[str, Any]]:
        return list((self.get(*arguments) or {}).get("items") or ())

    def paged(self, path: str, limit: int) -> Iterator[dict[str, Any]]:
        """Yield the items of the API list at `path`, fetching `limit` items per request. Each request has its own
        timeout.
        """
        token = ""
        while True:
            page = json.loads(self("get", f"--raw={path}?limit={limit}&continue={quote(token)}"))
            yield from _typed_items(page)
            if not (token := page["metadata"].get("continue")):
                return

    def apply(self, objects: Iterable[dict[str, Any]]) -> None:
        """Apply objects with server-side apply, which preserves fields set by other managers."""
        # The API server validates the objects. For its own validation, kubectl would download the whole OpenAPI schema.
        self(
            "apply", "--server-side", "--force-conflicts", "--field-manager=kube-ha", "--filename=-",
            "--validate=false",
            stdin=as_json_list(objects),
        )  # fmt: skip

    def delete(self, objects: Iterable[dict[str, Any]]) -> None:
        """Delete the given Kubernetes objects without waiting for the deletion. Ignore objects that do not exist."""
        self("delete", "--ignore-not-found", "--wait=false", "--filename=-", stdin=as_json_list(objects))

    def read(self, path: str, *, accept: str = "application/json", **parameters: str) -> dict[str, Any] | None:
        """Read an API path over HTTPS without running kubectl. Return the parsed object or list, or None if not found.

        Raises:
            ReadError: The request failed.
        """
        return self._request("GET", path, parameters, {"Accept": accept})

    def patch(self, path: str, patch: Mapping[str, Any]) -> None:
        """Send a strategic merge patch over HTTPS. Ignore an object that does not exist. Raises `ReadError`."""
        self._request("PATCH", path, {}, {"Content-Type": "application/strategic-merge-patch+json"}, json.dumps(patch))

    def write(self, method: str, path: str, content: Mapping[str, Any], **parameters: str) -> dict[str, Any] | None:
        """Send an object with POST, a merge patch with PATCH, or options with DELETE. Return None if not found.

        A request on a broken connection is sent again, so a new object must have a name, not `generateName`.

        Raises:
            ReadError: The request failed.
        """
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        return self._request(
            method, path, parameters, {"Content-Type": content_type}, as_go_json(content), timeout=self._timeout_seconds
        )

    def watch(self, path: str, version: str, seconds: int) -> Iterator[dict[str, Any]]:
        """Yield the watch events of the list at `path` after the resource version `version`, for about `seconds`.

        Raises:
            ReadError: The request failed, or the API server was silent for longer than its interval of bookmarks.
        """
        query = {"watch": "1", "allowWatchBookmarks": "true", "resourceVersion": version, "timeoutSeconds": seconds}
        try:
            with closing(self._connections.connect()) as connection:
                connection.timeout = WATCH_SILENCE_SECONDS
                connection.request("GET", f"{quote(path)}?{urlencode(query)}")
                response = connection.getresponse()
                if response.status != http.client.OK:
                    raise ReadError(
                        f"the API server returned HTTP {response.status} for a watch of {path}", response.status
                    )
                yield from map(json.loads, response)
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise ReadError(f"watch of {path}: {describe_error(error)}") from None

    def _request(
        self, method: str, path: str, parameters: Mapping[str, str], headers: dict[str, str],
        content: str | bytes | None = None, *, timeout: float = READ_TIMEOUT_SECONDS,
    ) -> dict[str, Any] | None:  # fmt: skip
        body = self._send(method, path, parameters, headers, content, timeout=timeout)
        decoded: dict[str, Any] | None = None if body is None else json.loads(body)
        return decoded

    def _send(
        self, method: str, path: str, parameters: Mapping[str, str], headers: dict[str, str],
        content: str | bytes | None = None, *, timeout: float,
    ) -> bytes | None:  # fmt: skip
        try:
            if self._cache is not None and CACHED.items() <= parameters.items():
                # The cache itself reads with a quorum, so that its answers are not older than its watch.
                rest = {name: value for name, value in parameters.items() if name not in CACHED}
                status, body = self._cache.get(path, rest, headers["Accept"], timeout)
            else:
                target = f"{quote(path)}?{urlencode(parameters)}"
                status, body = self._connections.request(method, target, headers, timeout, content)
        except (OSError, http.client.HTTPException) as error:
            error_type = ReadTimeoutError if isinstance(error, TimeoutError) else ReadError
            raise error_type(f"{path}: {describe_error(error)}") from None
        if status == http.client.NOT_FOUND:
            return None
        if status not in (http.client.OK, http.client.CREATED):
            response = body.decode(errors="replace")
            refusal = ReadError(
                f"the API server returned HTTP {status} for {path}: {' '.join(response[:300].split())}", status
            )
            refusal.response = response
            raise refusal
        return body

    def read_text(self, path: str, **parameters: str) -> str:
        """Return a page that is not JSON, or "" if it does not exist. Raises `ReadError`."""
        return (self._send("GET", path, parameters, {}, timeout=self._timeout_seconds) or b"").decode(errors="replace")

    def read_items(self, path: str, **parameters: str) -> list[dict[str, Any]]:
        return list((self.read(path, **parameters) or {}).get("items") or ())

    def count(self, path: str) -> int:
        """Return the number of objects in the API list at `path`. Only the first object's metadata is downloaded."""
        page = self.read(path, accept=METADATA, limit="1") or {}
        return len(page.get("items") or ()) + int(page.get("metadata", {}).get("remainingItemCount", 0))


def _typed_items(page: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    type_fields = {"apiVersion": page["apiVersion"], "kind": page["kind"].removesuffix("List")}
    return ({**type_fields, **item} for item in page["items"] or ())


def _connections(address: str, tls: Callable[[], ssl.SSLContext]) -> Connections:
    load = cache(tls)

    def connect() -> http.client.HTTPConnection:
        try:
            return http.client.HTTPSConnection(address, context=load())
        except (OSError, KeyError, ValueError) as error:
            raise ReadError(f"cannot load the credentials for the API server: {describe_error(error)}") from None

    return Connections(connect)


def as_go_json(content: Mapping[str, Any]) -> bytes:
    """Encode as kubectl does. Kubernetes compares embedded objects, such as a ControllerRevision's, byte by byte."""
    text = json.dumps(content, separators=(",", ":"), sort_keys=True, ensure_ascii=False)
    return re.sub("[<>&\u2028\u2029]", lambda match: f"\\u{ord(match[0]):04x}", text).encode()


def as_json_list(objects: Iterable[dict[str, Any]]) -> str:
    return json.dumps({"apiVersion": "v1", "kind": "List", "items": list(objects)})


def local_kubectl(context: Context, timeout_seconds: int = 20) -> Kubectl:
    paths, address = context.paths, f"{context.machine.address}:{API_PORT}"
    credentials = (file_version(paths.root / KUBECONFIG), file_version(paths.authority))
    session = _local_session(paths, address, credentials)
    return Kubectl(
        paths.binaries / "kubectl", paths.root / KUBECONFIG, f"https://{address}", timeout_seconds, session=session
    )


@lru_cache(maxsize=1)
def _local_session(paths: Paths, address: str, credentials: object) -> tuple[Connections, ApiCache]:
    """Return the session that all steps share. It is replaced when the version of the `credentials` changes."""
    connections = _connections(address, partial(_admin_tls, paths))
    return connections, ApiCache(connections)


def endpoint_kubectl(context: Context, timeout_seconds: int = 1) -> Kubectl:
    """Return a client with a short timeout that connects through the cluster's load-balanced endpoint."""
    return _admin_kubectl(context, context.machine.kubernetes.endpoint, timeout_seconds)


def admin_kubectl(context: Context, address: str, timeout_seconds: int) -> Kubectl:
    """Return a client for the API server of the control plane node at `address`."""
    return _admin_kubectl(context, f"{address}:{API_PORT}", timeout_seconds)


def _admin_kubectl(context: Context, address: str, timeout_seconds: int) -> Kubectl:
    binary, kubeconfig = context.paths.binaries / "kubectl", context.paths.root / KUBECONFIG
    return Kubectl(binary, kubeconfig, f"https://{address}", timeout_seconds, tls=partial(_admin_tls, context.paths))


def _admin_tls(paths: Paths) -> ssl.SSLContext:
    tls = cluster_ca.tls_context(paths.root / PKI / "ca.crt")
    _load_certificate(paths, tls)
    return tls


def load_admin_certificate(context: Context, tls: ssl.SSLContext) -> None:
    """Load this machine's admin client certificate into `tls`.

    Raises:
        OSError, KeyError, ValueError: The certificate is missing or invalid.
    """
    _load_certificate(context.paths, tls)


def _load_certificate(paths: Paths, tls: ssl.SSLContext) -> None:
    text = (paths.root / KUBECONFIG).read_text()
    credentials = dict(re.findall(r'(client-(?:certificate|key))-data"?:\s*"?([\w+/=]+)', text))
    with tempfile.NamedTemporaryFile(dir=paths.run) as pair:
        pair.write(b"".join(base64.b64decode(credentials[part]) for part in ("client-certificate", "client-key")))
        pair.flush()
        tls.load_cert_chain(pair.name)
