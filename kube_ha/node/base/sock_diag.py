"""Lists and closes this machine's TCP connections through the kernel's sock_diag(7) interface, like `ss -K`."""

import errno
import socket
import struct
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Final

from kube_ha.node.etcd.slow.round_trips import Stream

NETLINK_SOCK_DIAG: Final = 4
SOCK_DIAG_BY_FAMILY: Final = 20
SOCK_DESTROY: Final = 21
NLMSG_ERROR, NLMSG_DONE = 2, 3
NLM_F_REQUEST, NLM_F_ACK, NLM_F_DUMP = 0x1, 0x4, 0x300
ESTABLISHED: Final = 1
INET_DIAG_INFO: Final = 2
"""Type of the netlink attribute that holds a socket's `struct tcp_info`, from the kernel header linux/inet_diag.h."""

UNSUPPORTED_ERRORS: Final = (errno.EOPNOTSUPP, errno.ENOENT)
"""The errno values from a kernel that cannot list or close sockets through sock_diag.

Such a kernel was built without CONFIG_INET_DIAG_DESTROY or without tcp_diag.
"""

_HEADER: Final = struct.Struct("=IHHII")
_REQUEST: Final = struct.Struct("=BBBxI48s")
_MESSAGE: Final = struct.Struct("=BBBB48s20x")
_ATTRIBUTE: Final = struct.Struct("=HH")
_LAST_DATA_RECEIVED: Final = struct.Struct("=52xI")
_BYTES_ACKED: Final = struct.Struct("=120xQ")
_BYTES_RECEIVED: Final = struct.Struct("=128xQ")
_SMOOTHED_ROUND_TRIP: Final = struct.Struct("=68xI")
_DATA_SEGMENTS_SENT: Final = struct.Struct("=156xI")
_OWN, _PEER = slice(4, 8), slice(20, 24)
_BUFFER: Final = 1 << 18
_SECONDS: Final = 2.0


@dataclass(frozen=True)
class Connection:
    identity: bytes
    """The kernel's socket ID: addresses, ports and a unique cookie."""
    silent_seconds: float
    """Time since data was last received."""
    sent_bytes: int
    """Number of bytes that the peer has acknowledged."""
    sent_segments: int
    """Number of data segments sent, including retransmissions."""
    round_trip_seconds: float
    """TCP round-trip time, smoothed over about eight samples (RFC 6298).

    It does not depend on the speed of the remote process, because the remote kernel sends the acknowledgements.
    """
    received_bytes: int = 0

    @property
    def own(self) -> str:
        """The local IP address."""
        return socket.inet_ntoa(self.identity[_OWN])

    @property
    def peer(self) -> str:
        """The remote IP address."""
        return socket.inet_ntoa(self.identity[_PEER])


def established(port: int) -> list[Connection]:
    """Return the outgoing IPv4 connections to a remote `port`."""
    return _list_connections(0, port)


def accepted(port: int) -> list[Connection]:
    """Return the incoming IPv4 connections to a local `port`."""
    return _list_connections(port, 0)


def streams(connections: Iterable[Connection]) -> dict[bytes, Stream]:
    return {conn.identity: Stream(conn.peer, conn.sent_segments, conn.round_trip_seconds) for conn in connections}


def destroy(conn: Connection) -> bool:
    """Close a connection as if the peer had reset it. Return False if it is already closed.

    Raises:
        OSError: `EOPNOTSUPP` if the kernel was built without CONFIG_INET_DIAG_DESTROY.
    """
    try:
        list(_query(SOCK_DESTROY, NLM_F_ACK, conn.identity))
    except OSError as error:
        if error.errno == errno.ENOENT:
            return False
        raise
    return True


def destroy_all(find: Callable[[], Iterable[Connection]]) -> int | None:
    """Close all connections that `find` returns, and return how many were closed.

    Return None if the kernel cannot close connections through sock_diag.
    """
    try:
        return sum(destroy(conn) for conn in find())
    except OSError as error:
        if error.errno not in UNSUPPORTED_ERRORS:
            raise
        return None


def parse_connection(body: bytes) -> Connection:
    """Parse a `struct inet_diag_msg` that is followed by a `struct tcp_info`."""
    identity = _MESSAGE.unpack_from(body)[4]
    offset = _MESSAGE.size
    while offset + _ATTRIBUTE.size <= len(body):
        length, kind = _ATTRIBUTE.unpack_from(body, offset)
        if kind == INET_DIAG_INFO:
            info = body[offset + _ATTRIBUTE.size : offset + length]
            (milliseconds,) = _LAST_DATA_RECEIVED.unpack_from(info)
            (acked,) = _BYTES_ACKED.unpack_from(info)
            (segments,) = _DATA_SEGMENTS_SENT.unpack_from(info)
            (microseconds,) = _SMOOTHED_ROUND_TRIP.unpack_from(info)
            (received,) = _BYTES_RECEIVED.unpack_from(info)
            return Connection(identity, milliseconds / 1000, acked, segments, microseconds / 1_000_000, received)
        # Attributes are aligned to four bytes.
        offset += max(length + 3 & ~3, _ATTRIBUTE.size)
    raise ValueError(
        "cannot read a TCP connection's statistics, because the kernel's sock_diag message has no INET_DIAG_INFO"
        " attribute"
    )


def _list_connections(local_port: int, remote_port: int) -> list[Connection]:
    # The kernel filters by the two ports. Port 0 matches any port.
    identity = struct.pack("!HH", local_port, remote_port).ljust(48, b"\0")
    return [parse_connection(body) for body in _query(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, identity)]


def _query(kind: int, flags: int, identity: bytes) -> Iterator[bytes]:
    """Send one sock_diag request and yield the body of each response message."""
    request = _REQUEST.pack(socket.AF_INET, socket.IPPROTO_TCP, 1 << (INET_DIAG_INFO - 1), 1 << ESTABLISHED, identity)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, NETLINK_SOCK_DIAG) as kernel:
        kernel.settimeout(_SECONDS)
        kernel.send(_HEADER.pack(_HEADER.size + len(request), kind, NLM_F_REQUEST | flags, 0, 0) + request)
        while True:
            for message_type, body in _messages(kernel.recv(_BUFFER)):
                if message_type == NLMSG_ERROR:
                    if number := -struct.unpack_from("=i", body)[0]:
                        raise OSError(number, errno.errorcode.get(number, str(number)))
                    return
                if message_type == NLMSG_DONE:
                    return
                yield body


def _messages(datagram: bytes) -> Iterator[tuple[int, bytes]]:
    offset = 0
    while offset + _HEADER.size <= len(datagram):
        length, kind, *_ = _HEADER.unpack_from(datagram, offset)
        yield kind, datagram[offset + _HEADER.size : offset + length]
        offset += length + 3 & ~3
