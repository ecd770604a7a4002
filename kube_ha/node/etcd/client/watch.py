"""Watches all etcd keys from a given revision, with flow control."""

import socket
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import Final

from kube_ha.node.base import cluster_ca
from kube_ha.node.etcd.client.grpc import Connection, GrpcError
from kube_ha.node.etcd.client.protobuf import field, fields
from kube_ha.node.etcd.etcd import CLIENT_PORT, Files

WATCH: Final = "etcdserverpb.Watch/Watch"
ALL_KEYS: Final = field(1, b"\0") + field(2, b"\0")
DIAL_SECONDS: Final = 3.0


class CompactedError(Exception):
    """The requested revision has been compacted."""

    def __init__(self, oldest: int) -> None:
        super().__init__(
            f"cannot watch from the requested revision: etcd has compacted its history up to revision {oldest}"
        )
        self.oldest = oldest


def connected(address: str, files: Files) -> AbstractContextManager[Connection]:
    """Connect to the member at `address` with this machine's client certificate. Raises `OSError`."""
    return connected_with(address, files.authority("client"), files.certificate("client"), files.key("client"))


@contextmanager
def connected_with(address: str, authority: Path, certificate: Path, key: Path) -> Iterator[Connection]:
    tls = cluster_ca.tls_context(authority)
    tls.load_cert_chain(certificate, key)
    tls.set_alpn_protocols(["h2"])
    with (
        socket.create_connection((address, CLIENT_PORT), DIAL_SECONDS) as plain,
        tls.wrap_socket(plain, server_hostname=address) as secured,
        Connection(secured) as connection,
    ):
        secured.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        yield connection


class Watch:
    def __init__(self, connection: Connection, revision: int) -> None:
        self._connection = connection
        # Enable fragmentation, so that a large revision does not arrive as one message of unlimited size.
        request = ALL_KEYS + field(3, revision) + field(8, 1)
        connection.open(WATCH, field(1, request))
        self.within_revision = False
        """Whether more events of the current etcd revision will follow in the next watch response."""

    def read_ahead(self) -> None:
        """Fetch the responses that have already arrived, which makes the next calls of `events` faster."""
        self._connection.read_ahead()

    def events(self, timeout: float) -> list[bytes]:
        """Return the next encoded `mvccpb.Event` messages, or an empty list after `timeout` seconds.

        Raises:
            CompactedError: The events have been compacted.
            GrpcError: The watch was closed.
        """
        try:
            message = self._connection.receive(timeout)
        except TimeoutError:
            return []
        if message is None:
            raise GrpcError("etcd closed the watch")
        response = list(fields(message))
        by_number = dict(response)
        if isinstance(oldest := by_number.get(5), int) and oldest:
            raise CompactedError(oldest)
        if by_number.get(4):
            raise GrpcError(f"etcd cancelled the watch: {by_number.get(6)!r}")
        self.within_revision = bool(by_number.get(7))
        return [value for number, value in response if number == 11 and isinstance(value, bytes)]
