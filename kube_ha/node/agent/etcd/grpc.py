"""etcd's gRPC API from this process. `etcdctl watch` holds in memory whatever its reader is too slow for.

Only as much of HTTP/2 (RFC 9113) as that takes: one stream at a time. Its flow control is the point: etcd sends no more
than was read, and reads the rest from its own disk when it is asked for.
"""

import socket
from typing import Final, Self

PREFACE: Final = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RESET, SETTINGS, PING, GO_AWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
ACKNOWLEDGES: Final = 0x1
END_OF_STREAM: Final = 0x1
END_OF_HEADERS: Final = 0x4
INITIAL_WINDOW: Final = 4
"""The setting's number."""

WINDOW: Final = 1024 * 1024
"""Bytes that etcd may send ahead of what was read."""
DEFAULT_WINDOW: Final = 65_535
FRAME_BYTES: Final = 16_384
"""The frame size that every peer accepts."""
CHUNK: Final = 65_536


class GrpcError(Exception):
    """etcd does not answer as it should."""


class RefusedCallError(GrpcError):
    """etcd refused a call, and takes others."""


class Connection:
    """One connection. An error leaves it unusable, but for `RefusedCallError` and `TimeoutError`."""

    def __init__(self, connected: socket.socket) -> None:
        self._socket = connected
        self._received = bytearray()
        self._message = bytearray()
        self._stream = -1
        self._ended = False
        self._unconfirmed = 0
        self._may_send = DEFAULT_WINDOW
        self._first_window = self._stream_may_send = DEFAULT_WINDOW
        connected.sendall(PREFACE)
        self._send(SETTINGS, INITIAL_WINDOW.to_bytes(2, "big") + WINDOW.to_bytes(4, "big"))
        self._send(WINDOW_UPDATE, (WINDOW - DEFAULT_WINDOW).to_bytes(4, "big"))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._socket.close()

    def call(self, method: str, request: bytes) -> bytes:
        """The answer to one request; `method` is such as `etcdserverpb.KV/Txn`."""
        self.open(method, request, last=True)
        answer = self.receive()
        if answer is None:
            raise RefusedCallError(f"{method}: etcd refused it")
        return answer

    def open(self, method: str, request: bytes, *, last: bool = False) -> None:
        """Begin a call, and end the one before; `last`: no other request follows in it."""
        self._stream += 2
        self._ended = False
        self._message.clear()
        self._stream_may_send = self._first_window
        headers = {":method": "POST", ":scheme": "https", ":path": f"/{method}", ":authority": "etcd",
                   "content-type": "application/grpc", "te": "trailers"}  # fmt: skip
        self._send(HEADERS, b"".join(_literal(*header) for header in headers.items()), END_OF_HEADERS, self._stream)
        message = b"\0" + len(request).to_bytes(4, "big") + request
        while message:
            size = min(len(message), self._may_send, self._stream_may_send, FRAME_BYTES)
            if size <= 0:
                self._take_frame()
                continue
            self._may_send -= size
            self._stream_may_send -= size
            part, message = message[:size], message[size:]
            self._send(DATA, part, END_OF_STREAM if last and not message else 0, self._stream)

    def receive(self, timeout: float | None = None) -> bytes | None:
        """The next message of the call; None where it is over.

        Raises:
            TimeoutError: none came within `timeout` seconds; the call goes on.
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
            self._take_frame()

    def _take_frame(self) -> None:
        self._fill(9)
        size, kind, flags = int.from_bytes(self._received[:3], "big"), self._received[3], self._received[4]
        stream = int.from_bytes(self._received[5:9], "big")
        self._fill(9 + size)
        content = bytes(self._received[9 : 9 + size])
        del self._received[: 9 + size]
        if kind == DATA:
            self._confirm(size)
        if kind == SETTINGS and not flags & ACKNOWLEDGES:
            self._set(content)
        elif kind == PING and not flags & ACKNOWLEDGES:
            self._send(PING, content, ACKNOWLEDGES)
        elif kind == GO_AWAY:
            raise GrpcError("etcd ended the connection")
        elif kind == WINDOW_UPDATE and stream == 0:
            self._may_send += int.from_bytes(content, "big")
        elif stream == self._stream:
            if kind == DATA:
                self._message += content
            elif kind == WINDOW_UPDATE:
                self._stream_may_send += int.from_bytes(content, "big")
            self._ended |= kind == RESET or (kind in (DATA, HEADERS) and bool(flags & END_OF_STREAM))

    def _set(self, content: bytes) -> None:
        for at in range(0, len(content), 6):
            if int.from_bytes(content[at : at + 2], "big") == INITIAL_WINDOW:
                window = int.from_bytes(content[at + 2 : at + 6], "big")
                self._stream_may_send += window - self._first_window
                self._first_window = window
        self._send(SETTINGS, b"", ACKNOWLEDGES)

    def _confirm(self, size: int) -> None:
        """Let etcd send as much again."""
        self._unconfirmed += size
        if self._unconfirmed >= WINDOW // 2:
            for stream in (0, self._stream):
                self._send(WINDOW_UPDATE, self._unconfirmed.to_bytes(4, "big"), 0, stream)
            self._unconfirmed = 0

    def _fill(self, size: int) -> None:
        # Received bytes are kept if a timeout ends the wait.
        while len(self._received) < size:
            chunk = self._socket.recv(CHUNK)
            if not chunk:
                raise GrpcError("etcd closed the connection")
            self._received += chunk

    def _send(self, kind: int, content: bytes, flags: int = 0, stream: int = 0) -> None:
        head = len(content).to_bytes(3, "big") + bytes((kind, flags)) + stream.to_bytes(4, "big")
        self._socket.sendall(head + content)


def _literal(name: str, value: str) -> bytes:
    """A header that no table knows (RFC 7541, 6.2.2); both are shorter than 127 bytes."""
    return b"\0" + bytes((len(name),)) + name.encode() + bytes((len(value),)) + value.encode()
