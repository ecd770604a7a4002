"""A minimal JSON-over-HTTP server for the local cloud's two APIs: one for clients on the host, and one for machines."""

import json
import re
import shutil
import socket
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from io import BufferedIOBase
from typing import IO, Any
from urllib.parse import parse_qs, unquote, urlsplit

from pydantic import ValidationError

CHUNK = 1024**2
IDLE_TIMEOUT = 60.0


class HttpError(Exception):
    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


@dataclass(frozen=True)
class Request:
    client: str
    """The client's IP address. Empty on a Unix socket."""
    headers: Mapping[str, str]
    """Maps each header name, in lower case, to its value."""
    query: Mapping[str, str]
    length: int
    body: BufferedIOBase

    def json(self) -> Any:
        try:
            return json.loads(self.body.read(self.length) or b"null")
        except ValueError as error:
            raise HttpError(400, f"the request body is not valid JSON: {error}") from error

    def chunks(self) -> Iterator[bytes]:
        remaining = self.length
        while remaining:
            chunk = self.body.read(min(remaining, CHUNK))
            if not chunk:
                raise HttpError(400, f"the request body is {remaining} bytes shorter than its Content-Length")
            remaining -= len(chunk)
            yield chunk


@dataclass(frozen=True)
class Response:
    """An HTTP response. Bytes are sent unchanged, and any other content is sent as JSON."""

    content: Any = field(default_factory=dict)
    status: int = 200
    headers: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Download:
    file: IO[bytes]
    size: int
    headers: Mapping[str, str]


AnyResponse = Response | Download
Handler = Callable[..., AnyResponse]
"""Type of a function that handles an HTTP route. It takes the request and the values captured from the URL path."""


@dataclass(frozen=True)
class Route:
    """An HTTP method and path pattern. `{name}` captures one path segment, and `{name+}` also captures slashes."""

    method: str
    path: str
    handler: Handler

    def match(self, method: str, path: str) -> tuple[str, ...] | None:
        matched = _pattern(self.path).fullmatch(path) if method == self.method else None
        return tuple(map(unquote, matched.groups())) if matched else None


@cache
def _pattern(path: str) -> re.Pattern[str]:
    return re.compile(re.sub(r"\\\{\w+\\\}", "([^/]+)", re.sub(r"\\\{\w+\\\+\\\}", "(.+)", re.escape(path))))


class Server(ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, listener: socket.socket, routes: list[Route], statuses: Mapping[type[Exception], int]) -> None:
        super().__init__(("", 0), _RequestHandler, bind_and_activate=False)
        self.socket.close()
        self.socket = listener
        self.routes = routes
        self.statuses = statuses
        """HTTP status for each exception type that a handler may raise."""


class _RequestHandler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    timeout = IDLE_TIMEOUT
    # Send the headers and the body in one TCP segment. A second segment would wait for the client's delayed ACK.
    wbufsize = 64 * 1024
    server: Server

    def do_GET(self) -> None:
        self._serve()

    def do_PUT(self) -> None:
        self._serve()

    def do_POST(self) -> None:
        self._serve()

    def do_DELETE(self) -> None:
        self._serve()

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002 - the base class's name
        """Skip request logging, because there are several requests per second."""

    def _serve(self) -> None:
        try:
            response = self._dispatch()
        except HttpError as error:
            response = Response({"error": str(error)}, error.status)
        except ValidationError as error:
            response = Response({"error": str(error)}, 400)
        except Exception as error:
            response = Response({"error": str(error) or repr(error)}, self._status(error))
        try:
            self._send(response)
            self.wfile.flush()
        except BrokenPipeError, ConnectionResetError, TimeoutError:
            self.close_connection = True

    def _status(self, error: Exception) -> int:
        statuses = [status for kind, status in self.server.statuses.items() if isinstance(error, kind)]
        if not statuses:
            print(f"{self.command} {self.path}: {error!r}", flush=True)
        return statuses[0] if statuses else 500

    def _dispatch(self) -> AnyResponse:
        url = urlsplit(self.path)
        if "chunked" in self.headers.get("Transfer-Encoding", ""):
            self.close_connection = True
            raise HttpError(411, "chunked request bodies are not supported. Send the body with a Content-Length header")
        request = Request(
            client=self.client_address[0] if self.client_address else "",
            headers={name.lower(): value for name, value in self.headers.items()},
            query={name: values[-1] for name, values in parse_qs(url.query).items()},
            length=int(self.headers.get("Content-Length", 0)),
            body=self.rfile,
        )
        for route in self.server.routes:
            captured = route.match(self.command, url.path)
            if captured is not None:
                return route.handler(request, *captured)
        raise HttpError(404, f"the local cloud's API has no route for {self.command} {url.path}")

    def _send(self, response: AnyResponse) -> None:
        if isinstance(response, Download):
            with response.file:
                self._send_headers(200, response.size, "application/octet-stream", response.headers)
                shutil.copyfileobj(response.file, self.wfile, CHUNK)
            return
        raw = response.content if isinstance(response.content, bytes) else json.dumps(response.content).encode()
        kind = "application/octet-stream" if isinstance(response.content, bytes) else "application/json"
        self._send_headers(response.status, len(raw), kind, response.headers)
        self.wfile.write(raw)

    def _send_headers(self, status: int, length: int, kind: str, headers: Mapping[str, str]) -> None:
        self.send_response(status)
        # Close the connection, because an unread body would be parsed as the next request.
        if status >= 400:
            self.close_connection = True
            self.send_header("Connection", "close")
        for name, value in {"Content-Type": kind, "Content-Length": str(length), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
