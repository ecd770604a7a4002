"""Reads from an API server in this process: what is looked at every few seconds is not worth a kubectl each time, which
takes a tenth of a second of a processor."""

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
"""Asks for the table that kubectl prints, instead of the objects."""
METADATA: Final = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"


class ReadError(Exception):
    """The API server refused or did not answer."""


def be_administrator(context: Context, tls: ssl.SSLContext) -> None:
    """Have connections made with this machine's own administrator's certificate.

    Raises:
        OSError, KeyError, ValueError: there is none.
    """
    text = (context.paths.root / KUBECONFIG).read_text()
    found = dict(re.findall(r'(client-(?:certificate|key))-data"?:\s*"?([\w+/=]+)', text))
    with tempfile.NamedTemporaryFile(dir=context.paths.run) as pair:
        pair.write(b"".join(base64.b64decode(found[part]) for part in ("client-certificate", "client-key")))
        pair.flush()
        tls.load_cert_chain(pair.name)


class Reader:
    """Asks this machine's own API server, as kubectl does; `others` asks whichever the cluster's endpoint leads to."""

    def __init__(self, context: Context, *, others: bool = False) -> None:
        endpoint = context.machine.kubernetes.endpoint if others else f"{context.machine.address}:{API_PORT}"
        host, _, port = endpoint.rpartition(":")
        root = context.paths.root
        try:
            tls = ssl.create_default_context(cafile=str(root / PKI / "ca.crt"))
            be_administrator(context, tls)
        except (OSError, KeyError, ValueError) as error:
            raise ReadError(f"no way to ask an API server: {error}") from None
        # One for all that is asked: a handshake costs more than an answer.
        self._connection = http.client.HTTPSConnection(host, int(port), timeout=TIMEOUT_SECONDS, context=tls)

    def get(self, path: str, *, accept: str = "application/json", **parameters: str) -> dict[str, Any] | None:
        """An object or a list; None where it does not exist. Raises `ReadError`."""
        try:
            self._connection.request("GET", f"{quote(path)}?{urlencode(parameters)}", headers={"Accept": accept})
            answer = self._connection.getresponse()
            body = answer.read()
        except (OSError, http.client.HTTPException) as error:
            self._connection.close()
            raise ReadError(f"{path}: {type(error).__name__}: {error}") from None
        if answer.status == http.client.NOT_FOUND:
            return None
        if answer.status != http.client.OK:
            raise ReadError(f"{path}: HTTP {answer.status}: {' '.join(body[:300].decode(errors='replace').split())}")
        found: dict[str, Any] = json.loads(body)
        return found

    def items(self, path: str, **parameters: str) -> list[dict[str, Any]]:
        """Those of a list."""
        return list((self.get(path, **parameters) or {}).get("items") or ())

    def count(self, path: str) -> int:
        """The length of a list, of which only the first one's metadata is sent."""
        page = self.get(path, accept=METADATA, limit="1") or {}
        return len(page.get("items") or ()) + int(page.get("metadata", {}).get("remainingItemCount", 0))
