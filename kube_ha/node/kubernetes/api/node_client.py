"""A Kubernetes client with the kubelet's identity. It uses only the standard library, so that workers can run it."""

import http.client
import json
import ssl
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any, Final

from kube_ha.node.kubernetes.api.errors import ApiError

CERTIFICATE: Final = "/var/lib/kubelet/pki/kubelet-client-current.pem"
"""Path of the kubelet's client certificate. A worker has joined the cluster once this file exists. The kubeconfig is no
such sign, because it is created before the join completes.
"""
AUTHORITY: Final = "/etc/kubernetes/pki/ca.crt"
TIMEOUT: Final = 10.0


class NodeClient:
    """Each request opens a new connection, because the certificate rotates. Every failure raises `ApiError`."""

    def __init__(self, server: str, timeout: float = TIMEOUT) -> None:
        """`server` is the API's host:port."""
        self._server, self._timeout = server, timeout

    def __call__(self, method: str, path: str, body: Any = None) -> Any:
        """Send a request, with a merge patch for PATCH, and return the decoded response."""
        with self._response(method, path, body, self._timeout) as response:
            return json.load(response)

    def watch(self, path: str, seconds: int) -> Iterator[Any]:
        """Yield the events of a list for `seconds`. `path` must already have a query."""
        with self._response("GET", f"{path}&watch=1&timeoutSeconds={seconds}", None, seconds + self._timeout) as events:
            yield from map(json.loads, events)

    @contextmanager
    def _response(self, method: str, path: str, body: Any, timeout: float) -> Iterator[http.client.HTTPResponse]:
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        try:
            tls = ssl.create_default_context(cafile=AUTHORITY)
            tls.load_cert_chain(CERTIFICATE)
            with closing(http.client.HTTPSConnection(self._server, timeout=timeout, context=tls)) as connection:
                connection.request(method, path, json.dumps(body) if body else None, {"Content-Type": content_type})
                response = connection.getresponse()
                if response.status >= http.client.MULTIPLE_CHOICES:
                    raise ApiError(_message(response), status=response.status)
                yield response
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise ApiError(f"the API at {self._server} does not answer: {error}") from None


def _message(response: http.client.HTTPResponse) -> str:
    try:
        return str(json.load(response)["message"])
    except (ValueError, LookupError, TypeError):
        return f"the API returned HTTP {response.status} {response.reason}"
