"""A minimal gRPC client for etcd, which makes one call at a time.

The agent cannot use `etcdctl watch`, because that command buffers events without limit if its reader is slow. With this
client, HTTP/2 flow control slows etcd down instead, and etcd later reads the unsent events from its own disk.
"""

import socket
from collections.abc import Mapping
from contextlib import suppress
from typing import Final, Self
from urllib.parse import unquote

from h2 import events
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.errors import ErrorCodes
from h2.exceptions import H2Error
from h2.settings import SettingCodes

from kube_ha.node.base.messages import describe_error

WINDOW: Final = 1024 * 1024
"""Size in bytes of the HTTP/2 flow control window and of the largest frame.

The h2 library sends a window update each time half of this amount has been received.
"""
CHUNK: Final = 65_536
FRAME_HEADER: Final = 9
"""Size of an HTTP/2 frame header: payload length (3 bytes), type (1), flags (1) and stream (4). See RFC 9113, 4.1."""
DATA_WITHOUT_FLAGS: Final = b"\0\0"

CONFIGURATION: Final = H2Configuration(
    # These checks cost CPU time on every call. Our headers are constants, and only the status is read from etcd's.
    validate_outbound_headers=False,
    normalize_outbound_headers=False,
    validate_inbound_headers=False,
    normalize_inbound_headers=False,
)
HEADERS: Final = ((b":authority", b"etcd"), (b"content-type", b"application/grpc"), (b"te", b"trailers"))

STATUS_NAMES: Final = (
    "OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS",
    "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED",
    "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
)  # fmt: skip
"""gRPC status names, indexed by status code."""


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
        self._stream = 0
        self._method = ""
        self._ended = True
        self._failure: str | None = None
        self._http = H2Connection(CONFIGURATION)
        self._http.initiate_connection()
        self._http.update_settings({SettingCodes.INITIAL_WINDOW_SIZE: WINDOW, SettingCodes.MAX_FRAME_SIZE: WINDOW})
        self._http.increment_flow_control_window(WINDOW - self._http.inbound_flow_control_window)
        self._flush()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._socket.close()

    def call(self, method: str, request: bytes, timeout: float | None = None) -> bytes:
        """Make a unary call to a method such as `etcdserverpb.KV/Txn`, and return the response."""
        self.open(method, request, last=True)
        # Read to the end of the stream, because the status follows the response.
        responses = list(iter(lambda: self.receive(timeout), None))
        if not responses:
            raise RefusedCallError(f"etcd ended the call to {method} without a response")
        return responses[0]

    def open(self, method: str, request: bytes, *, last: bool = False) -> None:
        """Start a new gRPC call by sending `request`, and cancel the previous call if it is still open.

        Set `last` to tell etcd that this call will send no more request messages.
        """
        if not self._ended:
            self._http.reset_stream(self._stream, ErrorCodes.CANCEL)
        self._stream, self._method = self._http.get_next_available_stream_id(), method
        self._ended, self._failure = False, None
        self._message.clear()
        target = ((b":method", b"POST"), (b":scheme", b"https"), (b":path", f"/{method}".encode()))
        self._http.send_headers(self._stream, target + HEADERS)
        unsent = memoryview(b"\0" + len(request).to_bytes(4, "big") + request)
        # etcd can reject a call before it has read the whole request.
        while unsent and not self._ended:
            size = min(self._http.local_flow_control_window(self._stream), self._http.max_outbound_frame_size)
            if size <= 0:
                self._process_frame()
                continue
            part, unsent = unsent[:size], unsent[size:]
            self._http.send_data(self._stream, bytes(part), end_stream=last and not unsent)
        self._flush()

    def receive(self, timeout: float | None = None) -> bytes | None:
        """Return the call's next message, or None if the call has ended successfully.

        Raises:
            RefusedCallError: The call ended with an error status.
            TimeoutError: No message arrived within `timeout` seconds. The call stays open.
        """
        while True:
            size = 5 + int.from_bytes(self._message[1:5], "big")
            if len(self._message) >= size:
                message = bytes(self._message[5:size])
                del self._message[:size]
                return message
            if self._failure is not None:
                raise RefusedCallError(f"etcd rejected the call to {self._method}: {self._failure}")
            if self._ended:
                return None
            self._socket.settimeout(timeout)
            self._process_frame()

    def read_ahead(self) -> None:
        """Read the data that has already arrived, so that `receive` can decode many small messages together."""
        timeout = self._socket.gettimeout()
        self._socket.settimeout(0)
        # The usual error means that no more data is waiting. After any other error, `receive` fails too.
        with suppress(OSError):
            while len(self._received) < WINDOW // 2 and (chunk := self._socket.recv(CHUNK)):
                self._received += chunk
        self._socket.settimeout(timeout)

    def _process_frame(self) -> None:
        # Pass one frame at a time. h2 rejects any frame after GOAWAY, and would drop the watch events in that batch.
        while len(self._received) < frame_size(self._received):
            self._flush()
            if not (chunk := self._socket.recv(CHUNK)):
                raise GrpcError("etcd closed the connection")
            self._received += chunk
        frame = take_frame(self._received, self._http.max_inbound_frame_size)
        try:
            for event in self._http.receive_data(frame):
                self._handle(event)
        except H2Error as error:
            raise GrpcError(f"etcd sent an invalid HTTP/2 frame: {describe_error(error)}") from None

    def _handle(self, event: events.Event) -> None:
        # h2 drops the frames of cancelled calls, so these events belong to the current call.
        match event:
            case events.DataReceived():
                self._message += event.data
                self._http.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
            case events.ResponseReceived() | events.TrailersReceived() if event.stream_ended:
                self._failure = describe_failure(dict(event.headers))
            case events.StreamEnded():
                self._ended = True
            case events.StreamReset() if event.stream_id == self._stream and not self._ended:
                self._ended, self._failure = True, f"the stream was reset with HTTP/2 error {event.error_code}"
            case events.ConnectionTerminated():
                raise GrpcError("etcd closed the connection with an HTTP/2 GOAWAY frame")

    def _flush(self) -> None:
        if data := self._http.data_to_send():
            try:
                self._socket.sendall(data)
            except TimeoutError:
                # Part of a frame may be lost, so the caller must not retry as it does after a read timeout.
                raise GrpcError(
                    "sending a request to etcd timed out, because etcd stopped reading from the connection"
                ) from None


def frame_size(received: bytearray) -> int:
    return FRAME_HEADER + int.from_bytes(received[:3], "big")


def take_frame(received: bytearray, max_payload: int) -> bytes:
    """Remove the first frame from `received`, and return it joined with the DATA frames of its stream that follow.

    etcd sends a frame for each write, and h2 needs about as long for a small frame as for a large frame.
    """
    header, payload = bytes(received[3:FRAME_HEADER]), bytearray()
    size = frame_size(received)
    while True:
        payload += received[FRAME_HEADER:size]
        del received[:size]
        size = frame_size(received)
        continues = header.startswith(DATA_WITHOUT_FLAGS) and received[3:FRAME_HEADER] == header
        if not continues or size > len(received) or len(payload) + size > max_payload:
            return len(payload).to_bytes(3, "big") + header + payload


def describe_failure(trailers: Mapping[bytes, bytes]) -> str | None:
    """Return the gRPC status and message of a failed call, or None if the call succeeded."""
    code = trailers.get(b"grpc-status", b"")
    if code == b"0":
        return None
    name = STATUS_NAMES[int(code)] if code.isdigit() and int(code) < len(STATUS_NAMES) else "UNKNOWN"
    message = unquote(trailers.get(b"grpc-message", b""))
    return f"{name}: {message}" if message else name
