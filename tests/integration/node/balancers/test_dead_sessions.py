"""Tests of how a real HAProxy handles connections to a control plane node that stops responding."""

import http.client
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest

from kube_ha.node.balancers.dead_sessions import FINISH_MILLISECONDS, POLL_MILLISECONDS, RETURN_MILLISECONDS
from kube_ha.node.base.machine import Peer
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.base.timeouts import FRONT as TIMINGS
from tests.support.agent.front import Front
from tests.support.agent.processes import eventually
from tests.support.agent.script_clock import ScriptClock
from tests.support.agent.servers import Greeter, is_alive, start_readiness_server

FRONT = "127.77.7.9"
MASTERS = tuple(Peer(name=f"m{i}", zone="z", address=f"127.77.7.{i}") for i in (1, 2, 3))


def connect_and_identify(_: int) -> str:
    """Return the address of the node that serves a new connection, or "" if the connection closes first."""
    with socket.create_connection((FRONT, API_PORT), timeout=2) as connection:
        return connection.recv(100).decode()


def test_unresponsive_node_gets_no_new_connections_and_loses_existing_ones(
    tmp_path: Path, open_things: ExitStack
) -> None:
    masters = [Greeter(peer.address, API_PORT, open_things) for peer in MASTERS]
    front = Front(MASTERS, FRONT, tmp_path, open_things)
    eventually(lambda: len(front.up()) == len(MASTERS), "all are up")
    kept = [open_things.enter_context(socket.create_connection((FRONT, API_PORT), timeout=5)) for _ in MASTERS]
    addresses = [connection.recv(100).decode() for connection in kept]
    masters[0].fall_silent()
    with ThreadPoolExecutor(max_workers=50) as pool:
        answers = []
        for number in range(100):
            answers.append(pool.submit(connect_and_identify, number))
            time.sleep(0.005)
        assert {answer.result() for answer in answers} == {peer.address for peer in MASTERS[1:]}
    assert kept[addresses.index(MASTERS[0].address)].recv(100) == b"", "the connection is closed"
    others = [connection for connection, address in zip(kept, addresses, strict=True) if address != MASTERS[0].address]
    assert all(is_alive(connection) for connection in others)


def test_connections_to_down_nodes_are_closed_only_after_other_nodes_recover(
    tmp_path: Path, open_things: ExitStack
) -> None:
    """Closing them earlier would make all clients reconnect at once to nodes that are already overloaded."""
    for peer in MASTERS:
        Greeter(peer.address, API_PORT, open_things)
    clock = ScriptClock(tmp_path)
    front = Front(MASTERS, FRONT, tmp_path, open_things, clock=clock)
    eventually(lambda: len(front.up()) == len(MASTERS), "all are up")

    def connect() -> dict[str, socket.socket]:
        opened = [open_things.enter_context(socket.create_connection((FRONT, API_PORT), timeout=5)) for _ in MASTERS]
        return {connection.recv(100).decode(): connection for connection in opened}

    before = connect()
    for peer in MASTERS:
        front.tell(f"set server masters/{peer.name} agent down")
    eventually(lambda: not front.up(), "none is up")
    meanwhile = connect()
    clock.advance(10_000)
    assert set(before) == set(meanwhile) == {peer.address for peer in MASTERS}
    assert all(is_alive(connection) for connection in (*before.values(), *meanwhile.values()))
    for peer in MASTERS[:2]:
        front.tell(f"set server masters/{peer.name} agent up")
        clock.advance(RETURN_MILLISECONDS // 2)
    clock.advance(RETURN_MILLISECONDS)
    for connections in (before, meanwhile):
        assert [is_alive(connections[peer.address]) for peer in MASTERS] == [True, True, False]


def test_outage_without_clients_does_not_delay_the_next_failover(tmp_path, open_things):
    for peer in MASTERS:
        Greeter(peer.address, API_PORT, open_things)
    clock = ScriptClock(tmp_path)
    front = Front(MASTERS, FRONT, tmp_path, open_things, clock=clock)
    eventually(lambda: len(front.up()) == len(MASTERS), "all are up")
    clock.advance(1000)
    front.tell("set server masters/m1 agent down")
    clock.advance(80_000)
    front.tell("set server masters/m1 agent up")
    eventually(lambda: "m1" in front.up(), "it has returned")
    clock.advance(1000)
    opened = [open_things.enter_context(socket.create_connection((FRONT, API_PORT), timeout=5)) for _ in MASTERS]
    kept = {connection.recv(100).decode(): connection for connection in opened}
    front.tell("set server masters/m1 agent down")
    clock.advance(1000)
    assert [is_alive(kept[peer.address]) for peer in MASTERS] == [False, True, True]


def answered_by(connection: http.client.HTTPConnection) -> str | None:
    try:
        connection.request("GET", "/version")
        with connection.getresponse() as answer:
            answer.read()
            return answer.getheader("Node")
    except OSError:
        return None


@pytest.mark.parametrize("leaderless", [False, True])
def test_unready_node_drains_for_a_second_unless_etcd_has_no_leader(
    tmp_path: Path, open_things: ExitStack, leaderless: bool
) -> None:
    servers = [start_readiness_server(peer.address, API_PORT, open_things) for peer in MASTERS]
    clock = ScriptClock(tmp_path)
    front = Front(MASTERS, FRONT, tmp_path, open_things, asks=True, clock=clock)
    eventually(lambda: len(front.up()) == len(MASTERS), "all are up")
    opened = [http.client.HTTPConnection(FRONT, API_PORT, timeout=2) for _ in MASTERS]
    kept = {answered_by(connection): connection for connection in opened}[MASTERS[0].address]
    servers[0].status = 500
    if leaderless:
        front.tell("set server masters/m1 agent down")
    eventually(lambda: "m1" not in front.up(), "it is left out")
    clock.advance(TIMINGS.timeout_connect + POLL_MILLISECONDS)
    if not leaderless:
        clock.advance(FINISH_MILLISECONDS - POLL_MILLISECONDS)
        assert answered_by(kept) == MASTERS[0].address
        clock.advance(POLL_MILLISECONDS)
    assert answered_by(kept) is None
