"""An in-process, read-only Kubernetes API client for frequent checks. A kubectl call costs 0.1 s of CPU time."""

import base64
import http.client
import json
import re
import ssl
import tempfile
from typing import Any, Final
from urllib.parse import quote, urlencode

from kube_ha.node.agent.base.kubectl import KUBECONFIG
from kube_ha.node.agent.kubernetes.master_keys import PKI
from kube_ha.node.agent.step import Context
from kube_ha.node.health import API_PORT

TIMEOUT_SECONDS: Final = 3.0
TABLE: Final = "application/json;as=Table;v=v1;g=meta.k8s.io"
"""Accept header that requests the table that kubectl prints instead of full objects."""
METADATA: Final = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"


class ReadError(Exception):
    """A request to the API server failed."""


def load_admin_certificate(context: Context, tls: ssl.SSLContext) -> None:
    """Load this machine's admin client certificate into `tls`.

    Raises:
        OSError, KeyError, ValueError: The certificate is missing or invalid.
    """
    text = (context.paths.root / KUBECONFIG).read_text()
    credentials = dict(re.findall(r'(client-(?:certificate|key))-data"?:\s*"?([\w+/=]+)', text))
    with tempfile.NamedTemporaryFile(dir=context.paths.run) as pair:
        pair.write(b"".join(base64.b64decode(credentials[part]) for part in ("client-certificate", "client-key")))
        pair.flush()
        tls.load_cert_chain(pair.name)


class Reader:
    """A client for the local API server. With `others`, it connects through the cluster's load-balanced endpoint."""

    def __init__(self, context: Context, *, others: bool = False) -> None:
        endpoint = context.machine.kubernetes.endpoint if others else f"{context.machine.address}:{API_PORT}"
        host, _, port = endpoint.rpartition(":")
        root = context.paths.root
        try:
            tls = ssl.create_default_context(cafile=str(root / PKI / "ca.crt"))
            load_admin_certificate(context, tls)
        except (OSError, KeyError, ValueError) as error:
            raise ReadError(f"cannot load the credentials for the API server: {error}") from None
        # Reuse one connection, because a TLS handshake costs more than a request.
        self._connection = http.client.HTTPSConnection(host, int(port), timeout=TIMEOUT_SECONDS, context=tls)

    def get(self, path: str, *, accept: str = "application/json", **parameters: str) -> dict[str, Any] | None:
        """Return an object or a list, or None if it does not exist. Raises `ReadError`."""
        try:
            self._connection.request("GET", f"{quote(path)}?{urlencode(parameters)}", headers={"Accept": accept})
            response = self._connection.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException) as error:
            self._connection.close()
            raise ReadError(f"{path}: {type(error).__name__}: {error}") from None
        if response.status == http.client.NOT_FOUND:
            return None
        if response.status != http.client.OK:
            raise ReadError(f"{path}: HTTP {response.status}: {' '.join(body[:300].decode(errors='replace').split())}")
        decoded: dict[str, Any] = json.loads(body)
        return decoded

    def items(self, path: str, **parameters: str) -> list[dict[str, Any]]:
        return list((self.get(path, **parameters) or {}).get("items") or ())

    def count(self, path: str) -> int:
        """Return the length of a list, fetching only the first item's metadata."""
        page = self.get(path, accept=METADATA, limit="1") or {}
        return len(page.get("items") or ()) + int(page.get("metadata", {}).get("remainingItemCount", 0))
