"""Fake API servers on loopback addresses, with TLS and a readiness state that tests can change."""

import json
import ssl
import threading
from base64 import b64encode
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Self

from kube_ha.node.backup.throwaway import free_ports
from kube_ha.node.base.machine import Peer
from kube_ha.node.keys.certificates import KeyPair, Request, issue, parse_ca
from tests.support.agent.cas import ca_secret


class ApiHandler(BaseHTTPRequestHandler):
    """Request handler that serves /readyz and requires a client certificate for all other paths."""

    protocol_version = "HTTP/1.1"
    server: Node

    def do_GET(self) -> None:
        if self.path.startswith("/readyz"):
            status = 200 if self.server.ready else 500
        else:
            status = 200 if self.connection.getpeercert() else 403  # type: ignore[attr-defined]
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *arguments: Any) -> None:
        pass


class Node(ThreadingHTTPServer):
    """Fake API server of one control plane node."""

    daemon_threads = True
    ready = True

    def __init__(self, address: tuple[str, int], tls: ssl.SSLContext) -> None:
        super().__init__(address, ApiHandler)
        # Defer the handshake, so that a silent client does not block other clients.
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)

    def handle_error(self, *about: Any) -> None:
        """Ignore errors, because health checks close connections at any time."""

    @contextmanager
    def serving(self) -> Iterator[Self]:
        """Serve in a background thread until the context exits."""
        with self:
            threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
            try:
                yield self
            finally:
                self.shutdown()


@dataclass
class Nodes:
    """Fake API servers of one control plane."""

    folder: Path
    issuer: KeyPair
    port: int
    running: dict[str, Node] = field(default_factory=dict)

    @property
    def peers(self) -> Sequence[Peer]:
        """The nodes, in the form that a load balancer configuration takes."""
        return [Peer(name=name, zone="a", address=str(node.server_address[0])) for name, node in self.running.items()]

    def tls(self, name: str, request: Request, issuer: KeyPair | None = None) -> ssl.SSLContext:
        """Return a server TLS context with a new certificate."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        pair = issue(issuer or self.issuer, request)
        (self.folder / name).write_bytes(pair.certificate + pair.key)
        context.load_cert_chain(self.folder / name)
        context.load_verify_locations(cadata=self.issuer.certificate.decode())
        context.verify_mode = ssl.CERT_OPTIONAL
        return context

    def kubeconfig(self, port: int) -> str:
        """Return an admin kubeconfig for a load balancer on a local port."""
        pair = issue(self.issuer, Request("admin", organization="system:masters", client=True))
        cluster = {
            "server": f"https://127.0.0.1:{port}",
            "certificate-authority-data": b64encode(self.issuer.certificate).decode(),
        }
        user = {
            "client-certificate-data": b64encode(pair.certificate).decode(),
            "client-key-data": b64encode(pair.key).decode(),
        }
        return json.dumps({"clusters": [{"cluster": cluster}], "users": [{"user": user}]})


@contextmanager
def running_api_nodes(folder: Path, count: int = 3) -> Iterator[Nodes]:
    """Run `count` fake API servers until the context exits."""
    (port,) = free_ports(1)
    nodes = Nodes(folder, parse_ca(ca_secret("kubernetes"), "kubernetes-ca"), port)
    with ExitStack() as stack:
        for number in range(1, count + 1):
            name, address = f"master-{number}", f"127.0.77.{number}"
            request = Request("kube-apiserver", addresses=(address, "127.0.0.1"), server=True)
            nodes.running[name] = stack.enter_context(Node((address, port), nodes.tls(name, request)).serving())
        yield nodes
