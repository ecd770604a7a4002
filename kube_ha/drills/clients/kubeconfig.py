"""Read the server address and credentials from a kubeconfig."""

import base64
import socket
import ssl
import tempfile
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final, Self
from urllib.parse import urlsplit

from kube_ha import cluster_tls
from kube_ha.drills.errors import DrillError
from kube_ha.settings.text.text_files import UnreadableError, read_yaml

HANDSHAKE_SECONDS: Final = 3.0


@dataclass(frozen=True)
class Access:
    host: str
    port: int
    ca: str
    """CA certificate in PEM format."""
    certificate: str | None
    """Client certificate in PEM format. It is used only together with `key`."""
    key: str | None
    token: str | None
    server_name: str | None = None
    """Name to expect in the server's certificate, if `host` is the local end of a tunnel."""
    curve: str = ""
    """Curve for the key exchange. Default: the host's preference."""

    def with_fast_handshakes(self) -> Self:
        """Return this access with the curve P-256, if the server accepts it.

        Some hosts prefer P-384. Its handshakes are so slow that the test clients would saturate a small host.
        """
        fast = replace(self, curve="prime256v1")
        with suppress(OSError), socket.create_connection((self.host, self.port), HANDSHAKE_SECONDS) as plain:
            fast.tls().wrap_socket(plain, server_hostname=self.server_name or self.host).close()
            return fast
        return self

    def tls(self, *protocols: str) -> ssl.SSLContext:
        """Return a client TLS context that trusts only the cluster CA and offers `protocols` through ALPN."""
        context = cluster_tls.client_context(self.ca)
        if self.curve:
            context.set_ecdh_curve(self.curve)
        if protocols:
            context.set_alpn_protocols(list(protocols))
        if self.certificate and self.key:
            # The ssl module loads certificates only from files. This file is private and is deleted immediately.
            with tempfile.NamedTemporaryFile("w", suffix=".pem") as chain:
                chain.write(self.certificate + "\n" + self.key)
                chain.flush()
                context.load_cert_chain(chain.name)
        return context

    def headers(self) -> dict[str, str]:
        return {"Authorization": f"Bearer {self.token}"} if self.token else {}


def load(path: Path) -> Access:
    """Return the endpoint and credentials of the kubeconfig's current context.

    Raises:
        DrillError: The file is unreadable, invalid or incomplete.
    """
    try:
        document = read_yaml(path)
        context = _find_by_name(document["contexts"], document["current-context"])["context"]
        cluster = _find_by_name(document["clusters"], context["cluster"])["cluster"]
        user = _find_by_name(document["users"], context["user"])["user"]
        server = urlsplit(cluster["server"])
    except OSError as error:
        raise DrillError(f"cannot read {path}: {error.strerror}. Pass a kubeconfig with --kubeconfig FILE.") from error
    except UnreadableError as error:
        raise DrillError(f"invalid kubeconfig: {error}.") from error
    except (KeyError, TypeError, LookupError) as error:
        raise DrillError(
            f"{path} is not a complete kubeconfig: {error!r}. Check that it sets `current-context` and"
            " defines that context's cluster and user."
        ) from error
    if server.scheme != "https" or not server.hostname:
        raise DrillError(
            f"{path}: the server address {cluster['server']!r} is invalid. Use the form https://host:port."
        )
    try:
        ca = _read_pem(path, cluster, "certificate-authority")
        certificate, key = _read_pem(path, user, "client-certificate"), _read_pem(path, user, "client-key")
    except (OSError, ValueError) as error:
        raise DrillError(f"{path}: cannot read a certificate or key: {error}.") from error
    token = user.get("token")
    if ca is None:
        raise DrillError(
            f"{path}: this kubeconfig has no certificate-authority for its cluster. Add the cluster's CA"
            " certificate, because drills trust no other CA."
        )
    if token is None and (certificate is None or key is None):
        raise DrillError(
            f"{path}: this kubeconfig has no credentials that drills can use. Its user needs a token, or a client"
            " certificate and key."
        )
    access = Access(server.hostname, server.port or 443, ca, certificate, key, token, cluster.get("tls-server-name"))
    try:
        access.tls()
    except ssl.SSLError as error:
        raise DrillError(f"{path}: invalid certificate or key: {error.reason or error}.") from error
    return access


def _find_by_name(entries: list[dict[str, Any]], name: str) -> dict[str, Any]:
    for entry in entries:
        if entry["name"] == name:
            return entry
    raise LookupError(f"no entry named {name!r}")


def _read_pem(path: Path, section: dict[str, Any], field: str) -> str | None:
    if content := section.get(f"{field}-data"):
        return base64.b64decode("".join(content.split()), validate=True).decode()
    file: str | None = section.get(field)
    return (path.parent / file).read_text(encoding="utf-8") if file else None
