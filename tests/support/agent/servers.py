"""Servers on loopback addresses that stop when their test ends."""

import socket
import threading
from contextlib import ExitStack, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Greeter:
    """TCP server that sends its address to each client and keeps the connection open."""

    def __init__(self, address: str, port: int, stack: ExitStack) -> None:
        self._address, self._stack, self._silent = address, stack, threading.Event()
        self._listener = stack.enter_context(socket.create_server((address, port), backlog=socket.SOMAXCONN))
        self._listener.settimeout(0.01)
        self._thread = threading.Thread(target=self._serve)
        self._thread.start()
        stack.callback(self._thread.join)
        stack.callback(self._silent.set)

    def _serve(self) -> None:
        while not self._silent.is_set():
            try:
                connection = self._listener.accept()[0]
                self._stack.enter_context(connection).sendall(self._address.encode())
            except OSError:
                continue

    def fall_silent(self) -> None:
        """Stop responding to new connections. The kernel drops SYN packets once the listen queue is full."""
        self._silent.set()
        self._thread.join()
        self._listener.listen(0)
        while True:
            waiting = self._stack.enter_context(socket.socket())
            waiting.settimeout(0.05)
            try:
                waiting.connect(self._listener.getsockname())
            except TimeoutError:
                return


def is_alive(connection: socket.socket) -> bool:
    """Return whether the connection stays open for 0.2 s."""
    connection.settimeout(0.2)
    try:
        return connection.recv(100) != b""
    except TimeoutError:
        return True


class Quiet(BaseHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        """Do not log requests."""


class Readiness(Quiet):
    """Respond to /readyz with the server's `status`. Every response has the server's address in a header."""

    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        self.send_response(self.server.status if self.path.startswith("/readyz") else 200)
        self.send_header("Node", self.server.server_address[0])
        body = b"ok" if self.server.status == 200 else b"[-]shutdown failed"
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        with suppress(ConnectionError):  # A health check may read only the status.
            self.wfile.write(body)


def serving(server: ThreadingHTTPServer, stack: ExitStack) -> ThreadingHTTPServer:
    """Serve in a thread until `stack` closes."""
    threading.Thread(target=stack.enter_context(server).serve_forever, args=(0.01,), daemon=True).start()
    stack.callback(server.shutdown)
    return server


def start_readiness_server(address: str, port: int, stack: ExitStack) -> ThreadingHTTPServer:
    """Start a server that is ready until the test changes its `status`."""
    server = ThreadingHTTPServer((address, port), Readiness)
    server.status = 200
    return serving(server, stack)
