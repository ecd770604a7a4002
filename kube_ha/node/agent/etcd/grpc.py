"""A minimal gRPC client for etcd. `etcdctl watch` is unsuitable, because it buffers without limit for a slow reader.

The client implements just enough of HTTP/2 (RFC 9113) for one stream at a time. Flow control keeps etcd from sending
faster than the client reads, and etcd reads the backlog from its own disk.
"""

import socket
from typing import Final, Self

PREFACE: Final = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RESET, SETTINGS, PING, GO_AWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
ACKNOWLEDGES: Final = 0x1
END_OF_STREAM: Final = 0x1
END_OF_HEADERS: Final = 0x4
INITIAL_WINDOW: Final = 4
"""Identifier of SETTINGS_INITIAL_WINDOW_SIZE."""

WINDOW: Final = 1024 * 1024
"""Flow control window in bytes."""
DEFAULT_WINDOW: Final = 65_535
FRAME_BYTES: Final = 16_384
"""Largest frame size that every HTTP/2 peer accepts."""
CHUNK: Final = 65_536


class GrpcError(Exception):
    """A gRPC call to etcd failed."""


class RefusedCallError(GrpcError):
    """etcd rejected a call. The connection is still usable."""


class Connection:
    """An HTTP/2 connection. It is unusable after any error except `RefusedCallError` and `TimeoutError`."""

    def __init__(self, connected: socket.socket) -> None:
        self._socket = connected
        self._received = bytearray()
        self._message = bytearray()
        self._stream = -1
        self._ended = False
        self._unconfirmed = 0
        self._send_window = DEFAULT_WINDOW
        self._first_window = self._stream_send_window = DEFAULT_WINDOW
        connected.sendall(PREFACE)
        self._send(SETTINGS, INITIAL_WINDOW.to_bytes(2, "big") + WINDOW.to_bytes(4, "big"))
        self._send(WINDOW_UPDATE, (WINDOW - DEFAULT_WINDOW).to_bytes(4, "big"))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._socket.close()

    def call(self, method: str, request: bytes) -> bytes:
        """Make a unary call to a method such as `etcdserverpb.KV/Txn`, and return the response."""
        self.open(method, request, last=True)
        response = self.receive()
        if response is None:
            raise RefusedCallError(f"etcd rejected the call to {method}")
        return response

    def open(self, method: str, request: bytes, *, last: bool = False) -> None:
        """Start a new call and abandon the previous call. With `last`, no further request follows on the stream."""
        self._stream += 2
        self._ended = False
        self._message.clear()
        self._stream_send_window = self._first_window
        headers = {":method": "POST", ":scheme": "https", ":path": f"/{method}", ":authority": "etcd",
                   "content-type": "application/grpc", "te": "trailers"}  # fmt: skip
        self._send(HEADERS, b"".join(_literal(*header) for header in headers.items()), END_OF_HEADERS, self._stream)
        message = b"\0" + len(request).to_bytes(4, "big") + request
        while message:
            size = min(len(message), self._send_window, self._stream_send_window, FRAME_BYTES)
            if size <= 0:
                self._process_frame()
                continue
            self._send_window -= size
            self._stream_send_window -= size
            part, message = message[:size], message[size:]
            self._send(DATA, part, END_OF_STREAM if last and not message else 0, self._stream)

    def receive(self, timeout: float | None = None) -> bytes | None:
        """Return the call's next message, or None if the stream has ended.

        Raises:
            TimeoutError: No message arrived within `timeout` seconds. The call stays open.
        """
        self._socket.settimeout(timeout)
        while True:
            size = 5 + int.from_bytes(self._message[1:5], "big")
            if len(self._message) >= size:
                message = bytes(self._message[5:size])
                del self._message[:size]
                return message
            if self._ended:
                return None
            self._process_frame()

    def _process_frame(self) -> None:
        self._fill(9)
        size, kind, flags = int.from_bytes(self._received[:3], "big"), self._received[3], self._received[4]
        stream = int.from_bytes(self._received[5:9], "big")
        self._fill(9 + size)
        content = bytes(self._received[9 : 9 + size])
        del self._received[: 9 + size]
        if kind == DATA:
            self._update_window(size)
        if kind == SETTINGS and not flags & ACKNOWLEDGES:
            self._apply_settings(content)
        elif kind == PING and not flags & ACKNOWLEDGES:
            self._send(PING, content, ACKNOWLEDGES)
        elif kind == GO_AWAY:
            raise GrpcError("etcd closed the connection with GOAWAY")
        elif kind == WINDOW_UPDATE and stream == 0:
            self._send_window += int.from_bytes(content, "big")
        elif stream == self._stream:
            if kind == DATA:
                self._message += content
            elif kind == WINDOW_UPDATE:
                self._stream_send_window += int.from_bytes(content, "big")
            self._ended |= kind == RESET or (kind in (DATA, HEADERS) and bool(flags & END_OF_STREAM))

    def _apply_settings(self, content: bytes) -> None:
        for offset in range(0, len(content), 6):
            if int.from_bytes(content[offset : offset + 2], "big") == INITIAL_WINDOW:
                window = int.from_bytes(content[offset + 2 : offset + 6], "big")
                self._stream_send_window += window - self._first_window
                self._first_window = window
        self._send(SETTINGS, b"", ACKNOWLEDGES)

    def _update_window(self, size: int) -> None:
        """Return `size` bytes to etcd's flow control window."""
        self._unconfirmed += size
        if self._unconfirmed >= WINDOW // 2:
            for stream in (0, self._stream):
                self._send(WINDOW_UPDATE, self._unconfirmed.to_bytes(4, "big"), 0, stream)
            self._unconfirmed = 0

    def _fill(self, size: int) -> None:
        # Buffer the received bytes, so that a timeout does not lose them.
        while len(self._received) < size:
            chunk = self._socket.recv(CHUNK)
            if not chunk:
                raise GrpcError("etcd closed the connection")
            self._received += chunk

    def _send(self, kind: int, content: bytes, flags: int = 0, stream: int = 0) -> None:
        head = len(content).to_bytes(3, "big") + bytes((kind, flags)) + stream.to_bytes(4, "big")
        self._socket.sendall(head + content)


def _literal(name: str, value: str) -> bytes:
    """Encode a literal header without indexing (RFC 7541, 6.2.2). Name and value must be under 127 bytes."""
    return b"\0" + bytes((len(name),)) + name.encode() + bytes((len(value),)) + value.encode()
