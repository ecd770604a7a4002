"""Connections that etcd only reads from are ended when nothing comes over them, and no others."""

import socket
import struct
import time
from contextlib import ExitStack, suppress

import pytest

from kube_ha.node.agent.base import sock_diag
from kube_ha.node.agent.etcd.peers import MAX_REQUEST_BYTES, close_stalled, drop_unsent
from kube_ha.node.agent.step import Context
from tests.support.agent.processes import needs_root


class Pair:
    """A connection of two processes, as the kernel sees it."""

    def __init__(self, stack: ExitStack) -> None:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.port = listener.getsockname()[1]
        self.reader = stack.enter_context(socket.create_connection(("127.0.0.1", self.port), timeout=1))
        self.writer = stack.enter_context(listener.accept()[0])
        self.ask(b"GET /raft/stream/message\r\n")

    def ask(self, question: bytes) -> None:
        self.reader.sendall(question)
        left = len(question)
        while left:
            left -= len(self.writer.recv(left))

    def tell(self) -> None:
        self.writer.sendall(b"heartbeat")
        self.reader.recv(100)

    def alive(self) -> bool:
        try:
            self.tell()
        except OSError:
            return False
        return True


@pytest.fixture
def pair(open_things: ExitStack) -> Pair:
    return Pair(open_things)


@needs_root
def test_connection_over_which_nothing_comes_is_ended_on_both_sides(context: Context, pair: Pair) -> None:
    time.sleep(0.06)
    close_stalled(context, pair.port, seconds=0.05)
    with pytest.raises(ConnectionError):
        pair.reader.recv(100)
    with pytest.raises(ConnectionError):
        pair.writer.recv(100)


@needs_root
def test_connection_that_was_written_to_a_moment_ago_stays(context: Context, pair: Pair) -> None:
    pair.tell()
    close_stalled(context, pair.port, seconds=5.0)
    assert pair.alive()


@needs_root
def test_silence_is_counted_from_what_was_heard_last_and_not_from_what_was_asked(pair: Pair) -> None:
    asked = time.monotonic()
    time.sleep(0.1)
    pair.tell()
    (found,) = sock_diag.established(pair.port)
    assert found.silent_seconds <= time.monotonic() - asked - 0.05


@needs_root
def test_database_on_its_way_to_a_member_is_not_cut_short(context: Context, pair: Pair) -> None:
    pair.ask(b"x" * MAX_REQUEST_BYTES)
    time.sleep(0.06)
    close_stalled(context, pair.port, seconds=0.05)
    assert pair.alive()


@needs_root
def test_connections_that_others_made_to_this_member_are_not_looked_at(pair: Pair) -> None:
    # Of a stream that this member writes nothing comes back. Its own port is what it listens on, and no peer's.
    (theirs,) = sock_diag.established(pair.port)
    # Other processes' connections may use the same source port, towards other servers.
    (ours,) = (
        found
        for found in sock_diag.established(pair.reader.getsockname()[1])
        if found.identity[:2] == struct.pack("!H", pair.port)
    )
    assert ours.identity != theirs.identity
    assert ours.identity[:2] == theirs.identity[2:4]


@needs_root
def test_connection_that_is_gone_meanwhile_is_no_error(pair: Pair) -> None:
    (found,) = sock_diag.established(pair.port)
    assert sock_diag.destroy(found)
    assert not sock_diag.destroy(found)


@needs_root
def test_what_waits_to_be_sent_is_dropped_of_one_member_alone(context: Context, pair: Pair) -> None:
    """A link that is full, as a reader that reads nothing: half a megabyte waits for it."""
    waiting = b"x" * 4096
    pair.writer.setblocking(False)
    with suppress(BlockingIOError):
        while True:
            pair.writer.send(waiting)
    drop_unsent(context, "127.0.0.9", pair.port)
    assert sock_diag.accepted(pair.port)
    drop_unsent(context, "127.0.0.1", pair.port)
    assert not sock_diag.accepted(pair.port)
    with pytest.raises(ConnectionError):
        pair.writer.send(waiting)
