"""The base of the Kubernetes clients that have no kubectl. Workers run it, so it uses only the standard library."""

import http.client
import json
from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from typing import Any

from kube_ha.node.kubernetes.api.errors import ApiError


class HttpsClient(ABC):
    """Each request opens a new connection. Every failure raises `ApiError`."""

    def __init__(self, server: str, timeout: float, headers: Mapping[str, str] | None = None) -> None:
        """`server` is the API's host:port."""
        self._server, self._timeout, self._headers = server, timeout, headers or {}

    @abstractmethod
    def _connect(self, timeout: float) -> http.client.HTTPConnection:
        """Return a connection with the client's credentials."""

    @abstractmethod
    def _describe(self, request: str, status: int, content: str) -> str:
        """Return the message for a request that the API has refused."""

    def call(self, method: str, path: str, body: Any = None, *, timeout: float | None = None) -> Any:
        """Send a request, with a merge patch for PATCH. Return the decoded response, or its text if it is not JSON."""
        with self._response(method, path, body, timeout or self._timeout) as response:
            content = response.read().decode()
            return json.loads(content) if content.startswith(("{", "[")) else content

    __call__ = call

    def watch(self, path: str, seconds: int) -> Iterator[Any]:
        """Yield the events of a list for `seconds`. `path` must already have a query."""
        with self._response("GET", f"{path}&watch=1&timeoutSeconds={seconds}", None, seconds + self._timeout) as events:
            yield from map(json.loads, events)

    @contextmanager
    def _response(self, method: str, path: str, body: Any, timeout: float) -> Iterator[http.client.HTTPResponse]:
        headers = dict(self._headers)
        if body is not None:
            headers["Content-Type"] = "application/merge-patch+json" if method == "PATCH" else "application/json"
        try:
            with closing(self._connect(timeout)) as connection:
                connection.request(method, path, None if body is None else json.dumps(body), headers)
                response = connection.getresponse()
                if (status := response.status) >= http.client.MULTIPLE_CHOICES:
                    content = response.read().decode(errors="replace")
                    raise ApiError(self._describe(f"{method} {path}", status, content), status)
                yield response
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise ApiError(f"{method} https://{self._server}{path}: the API does not answer: {error!r}") from error
