"""A host's certificate for the store, and HTTPS connections that use it. The store has its own CA."""

import http.client
import socket
import ssl
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Final

from kube_ha.node.base import cluster_ca
from kube_ha.node.base.files import write
from kube_ha.node.keys.certificates import KeyPair, Request, is_current, issue

CONNECT_SECONDS: Final = 1.0


@dataclass(frozen=True)
class Credentials:
    folder: Path

    @property
    def authority(self) -> Path:
        return self.folder / "ca.crt"

    @property
    def identity(self) -> Path:
        """File with both the certificate and its key, so that a renewal is atomic."""
        return self.folder / "host.pem"

    def ensure(self, issuer: KeyPair, *addresses: str) -> None:
        """Issue the host's certificate if it is missing, is due for renewal, or comes from another CA."""
        request = Request("kube-ha-store", addresses=addresses, server=True, client=True)
        write(self.authority, issuer.certificate, mode=0o644)
        present = self.identity.read_bytes() if self.identity.is_file() else b""
        if not is_current(KeyPair(present, present), issuer.certificate, request):
            pair = issue(issuer, request)
            write(self.identity, pair.certificate + pair.key)

    def context(self, purpose: ssl.Purpose) -> ssl.SSLContext:
        return _context(self, purpose, self.identity.stat().st_mtime_ns)

    def connect(
        self, address: str, port: int, timeout: float, handshake_seconds: float = CONNECT_SECONDS
    ) -> http.client.HTTPSConnection:
        """Open a connection to another host. `timeout` applies to each later read or write.

        A host's kernel accepts the connection at once, but the handshake waits behind all earlier connections.
        """
        context = self.context(ssl.Purpose.SERVER_AUTH)
        connection = http.client.HTTPSConnection(
            address, port, timeout=CONNECT_SECONDS, context=context, blocksize=2**20
        )
        with socket.create_connection((address, port), CONNECT_SECONDS) as plain:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            plain.settimeout(handshake_seconds)
            connection.sock = context.wrap_socket(plain, server_hostname=address)
        connection.sock.settimeout(timeout)
        return connection


@lru_cache(maxsize=16)
def _context(credentials: Credentials, purpose: ssl.Purpose, _modified: int) -> ssl.SSLContext:
    context = cluster_ca.tls_context(credentials.authority, purpose)
    context.verify_mode = ssl.CERT_REQUIRED
    context.load_cert_chain(credentials.identity)
    return context
