"""Nginx and Envoy themselves, before control plane nodes that say whether they are ready, led by the agent."""

import os
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from kube_ha.node.agent.backup.throwaway import free_ports
from kube_ha.node.agent.machine import checked
from kube_ha.node.balancers.active_checks import STILL_SECONDS
from kube_ha.node.balancers.dead_sessions import FINISH_MILLISECONDS
from kube_ha.node.boot.machine import Proxy
from tests.agent.processes import eventually
from tests.agent.proxies import Balancer, NginxService, lives
from tests.cli.api_nodes import answering


@pytest.fixture(params=[Proxy.NGINX, Proxy.ENVOY])
def balancer(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Balancer]:
    with answering(tmp_path) as nodes, ExitStack() as stack:
        yield Balancer(request.param, nodes, stack, monkeypatch)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root may end a connection")
def test_a_node_that_is_not_ready_loses_its_connections_and_the_others_keep_theirs(balancer: Balancer) -> None:
    balancer.leads_to("master-1", "master-2", "master-3")
    before = balancer.connections(6)
    balancer.nodes.running["master-2"].ready = False
    eventually(lambda: "master-2" not in balancer.front.up(), 5, "it is left out")
    time.sleep(0.3)
    assert lives(before["master-2"]), "it answers what it has"
    balancer.leads_to("master-1", "master-3")
    time.sleep(FINISH_MILLISECONDS / 1000)
    assert {name: lives(connection) for name, connection in before.items()} == {
        "master-1": True, "master-2": False, "master-3": True,
    }  # fmt: skip
    balancer.nodes.running["master-2"].ready = True
    balancer.leads_to("master-1", "master-2", "master-3")
    assert lives(before["master-1"]), "through two changes"
    if isinstance(balancer.service, NginxService):
        assert balancer.service.reloads == 2


def test_the_agent_says_where_the_proxy_leads_and_with_how_many_connections(balancer: Balancer) -> None:
    balancer.nodes.running["master-2"].ready = False
    balancer.leads_to("master-1", "master-3")
    time.sleep(FINISH_MILLISECONDS / 1000 + STILL_SECONDS)
    balancer.connections(6)
    balancer.front.up()
    lines = dict(line.rsplit(" ", 1) for line in balancer.context.metrics.render().splitlines())
    up = [lines[f'kube_ha_balancer_server_up{{server="master-{n}"}}'] for n in (1, 2, 3)]
    assert up == ["1", "0", "1"]
    connections = [int(lines[f'kube_ha_balancer_connections{{server="master-{n}"}}']) for n in (1, 2, 3)]
    assert min(connections[0], connections[2]) >= 3
    assert connections[1] == 0


def test_where_no_node_is_ready_all_are_tried_and_no_connection_ends(balancer: Balancer) -> None:
    for node in balancer.nodes.running.values():
        node.ready = False
    eventually(lambda: not balancer.front.up(), 5, "none is ready")
    # What ends those to the first one that is not ready goes on for a moment.
    time.sleep(STILL_SECONDS)
    open_ones = balancer.connections(6)
    assert set(open_ones) == {"master-1", "master-2", "master-3"}
    time.sleep(0.3)
    assert all(lives(connection) for connection in open_ones.values())


def test_a_node_that_says_that_etcd_has_no_leader_is_left_out_at_once(
    balancer: Balancer, monkeypatch: pytest.MonkeyPatch
) -> None:
    balancer.leads_to("master-1", "master-2", "master-3")
    (port,) = free_ports(1)
    with socket.create_server((balancer.nodes.peers[0].address, port)) as agent:

        def tell() -> None:
            while True:
                try:
                    agent.accept()[0].sendall(b"down\n")
                except OSError:
                    return

        threading.Thread(target=tell, daemon=True).start()
        monkeypatch.setattr(checked, "LEADER_PORT", port)
        balancer.leads_to("master-2", "master-3")


def test_an_api_server_that_takes_a_connection_and_says_nothing_is_not_waited_for(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as hanging:
        monkeypatch.setattr(checked, "API_PORT", hanging.getsockname()[1])
        begin = time.monotonic()
        assert checked.ready("127.0.0.1") is False
        assert time.monotonic() - begin < 4 * checked.HANDSHAKE_SECONDS
    assert checked.ready("127.0.0.1") is None
