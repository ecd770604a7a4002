"""Emulate the EC2 instance metadata service, version 2 (IMDSv2): every read needs a token."""

import secrets
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Final

from tests.emulation.providers.aws.instance_data import Tree

VERSIONS: Final = ("2009-04-04", "2016-09-02", "2018-09-24", "2021-03-23", "latest")
"""API versions that cloud-init requests, and `latest` for all other clients."""

TOKEN_HEADER: Final = "X-aws-ec2-metadata-token"  # noqa: S105 - a header name
TTL_HEADER: Final = f"{TOKEN_HEADER}-ttl-seconds"
MAX_TTL_SECONDS: Final = 6 * 3600


@contextmanager
def serving(tree_of: Callable[[str], Tree | None], address: str = "127.0.0.1", port: int = 0) -> Iterator[str]:
    """Run the service in a background thread and yield its URL.

    Args:
        tree_of: Returns the metadata for a client's IP address, or None for an unknown client.
        address: Address to bind to. Instances send their requests to 169.254.169.254.
    """
    server = Server((address, port), Handler)
    server.tree_of = tree_of
    threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True).start()
    try:
        yield f"http://{address}:{server.server_port}"
    finally:
        server.shutdown()
        server.server_close()


class Server(ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, *args: object) -> None:
        super().__init__(*args)  # type: ignore[arg-type]
        self.tree_of: Callable[[str], Tree | None] = lambda address: None
        self.tokens: dict[str, float] = {}
        """Expiry time of each token, on the monotonic clock."""

    def handle_error(self, request: object, client_address: object) -> None:
        """Ignore clients that disconnect, as cloud-init does after its timeout."""
        if not isinstance(sys.exception(), ConnectionError):
            super().handle_error(request, client_address)  # type: ignore[arg-type]


class Handler(BaseHTTPRequestHandler):
    server: Server

    def do_PUT(self) -> None:
        """Issue a token. The response has an IP TTL of 1, so it reaches the instance but not its pods."""
        ttl = self.headers.get(TTL_HEADER, "")
        if self.path != "/latest/api/token":
            self.respond(HTTPStatus.NOT_FOUND)
        elif "X-Forwarded-For" in self.headers:
            self.respond(HTTPStatus.FORBIDDEN)
        elif not ttl.isdecimal() or not 1 <= int(ttl) <= MAX_TTL_SECONDS:
            self.respond(HTTPStatus.BAD_REQUEST)
        else:
            self.connection.setsockopt(socket.IPPROTO_IP, socket.IP_TTL, 1)
            token = secrets.token_urlsafe(40)
            self.server.tokens[token] = time.monotonic() + int(ttl)
            self.respond(HTTPStatus.OK, token.encode(), {TTL_HEADER: ttl})

    def do_GET(self) -> None:
        if time.monotonic() > self.server.tokens.get(self.headers.get(TOKEN_HEADER, ""), 0.0):
            self.respond(HTTPStatus.UNAUTHORIZED)
            return
        version, _, path = self.path.lstrip("/").partition("/")
        tree = self.server.tree_of(self.client_address[0])
        body = "\n".join(VERSIONS) if not version else content(tree or {}, path) if version in VERSIONS else None
        if body is None:
            self.respond(HTTPStatus.NOT_FOUND)
        else:
            self.respond(HTTPStatus.OK, body if isinstance(body, bytes) else body.encode())

    def respond(self, status: HTTPStatus, body: bytes = b"", headers: dict[str, str] | None = None) -> None:
        self.send_response(status)
        for name, value in {"Content-Length": str(len(body)), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:  # noqa: A002 - overrides the base class
        """Do not log requests."""


def content(tree: Tree, path: str) -> str | bytes | None:
    """Return the entry at `path`, or a directory listing in which subdirectories end with a slash."""
    if path in tree:
        return tree[path]
    folder = f"{path.rstrip('/')}/" if path else ""
    children = (entry.removeprefix(folder).partition("/") for entry in tree if entry.startswith(folder))
    return "\n".join(sorted({name + slash for name, slash, _ in children})) or None
