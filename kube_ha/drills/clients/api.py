"""A small synchronous Kubernetes API client for setting up and checking drills."""

import http.client
import json
import socket
from typing import Any, Final

from kube_ha.drills.clients.kubeconfig import Access
from kube_ha.node.kubernetes.api.errors import ApiError

TIMEOUT: Final = 15.0
"""Timeout of a Kubernetes API request, in seconds.

During an etcd leader election, a request can be blocked until etcd's own timeout of 7 s ends. This timeout must be
longer than that.
"""


class Api:
    def __init__(
        self, access: Access, *, host: str | None = None, port: int | None = None, timeout: float = TIMEOUT
    ) -> None:
        self._host, self._port, self._timeout = host or access.host, port or access.port, timeout
        self._headers = access.headers()
        self._tls, self._server_name = access.tls(), access.server_name or self._host

    def call(self, method: str, path: str, body: Any = None, *, timeout: float | None = None) -> Any:
        """Send a request on a new connection. Return the decoded JSON response, or the text if it is not JSON.

        Raises:
            ApiError: There was no response within the timeout, or the status is not 2xx.
        """
        headers = dict(self._headers)
        if body is not None:
            headers["Content-Type"] = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connection = http.client.HTTPSConnection(
            self._host, self._port, timeout=timeout or self._timeout, context=self._tls
        )
        try:
            with socket.create_connection((self._host, self._port), connection.timeout) as plain:
                plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                connection.sock = self._tls.wrap_socket(plain, server_hostname=self._server_name)
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            content = response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            raise ApiError(f"{method} https://{self._host}:{self._port}{path}: {error!r}") from error
        finally:
            connection.close()
        if not 200 <= response.status < 300:
            raise ApiError(f"{method} {path}: {response.status} {content[:300]}", response.status)
        return json.loads(content) if content.startswith(("{", "[")) else content

    def ensure(self, path: str, body: Any) -> None:
        """Create an object unless it already exists. Raise ApiError on any other failure."""
        try:
            self.call("POST", path, body)
        except ApiError as error:
            if error.status != http.client.CONFLICT:
                raise
