"""A small synchronous Kubernetes API client for setting up and checking drills."""

import http.client
import socket
from typing import Any, Final

from kube_ha.drills.clients.kubeconfig import Access
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.kubernetes.api.https_client import HttpsClient

TIMEOUT: Final = 15.0
"""Timeout of a Kubernetes API request, in seconds.

During an etcd leader election, a request can be blocked until etcd's own timeout of 7 s ends. This timeout must be
longer than that.
"""


class Api(HttpsClient):
    def __init__(
        self, access: Access, *, host: str | None = None, port: int | None = None, timeout: float = TIMEOUT
    ) -> None:
        self._host, self._port = host or access.host, port or access.port
        super().__init__(f"{self._host}:{self._port}", timeout, access.headers())
        self._tls, self._server_name = access.tls(), access.server_name or self._host

    def _connect(self, timeout: float) -> http.client.HTTPConnection:
        connection = http.client.HTTPSConnection(self._host, self._port, timeout=timeout, context=self._tls)
        with socket.create_connection((self._host, self._port), timeout) as plain:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection.sock = self._tls.wrap_socket(plain, server_hostname=self._server_name)
        return connection

    def _describe(self, request: str, status: int, content: str) -> str:
        return f"{request}: {status} {content[:300]}"

    def ensure(self, path: str, body: Any) -> None:
        """Create an object unless it already exists. Raise ApiError on any other failure."""
        try:
            self.call("POST", path, body)
        except ApiError as error:
            if error.status != http.client.CONFLICT:
                raise
