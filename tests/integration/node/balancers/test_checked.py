"""Tests of real nginx and Envoy processes, driven by the agent's health checks of fake control plane nodes."""

import http.client
import math
import socket
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from http import HTTPStatus
from pathlib import Path

import pytest

from kube_ha.node.backup.throwaway import free_ports
from kube_ha.node.balancers import active_checks, checked_proxy, envoy, keepalived
from kube_ha.node.balancers import nginx_service as nginx
from kube_ha.node.balancers.active_checks import LATE_CONNECTION_SECONDS
from kube_ha.node.balancers.balancer import create_proxy
from kube_ha.node.balancers.haproxy import UNIT
from kube_ha.node.base.machine import Proxy
from tests.support.agent.processes import eventually, needs_root
from tests.support.agent.proxies import Balancer, NginxService, is_alive
from tests.support.cli.api_nodes import running_api_nodes

only_envoy = pytest.mark.parametrize("balancer", [Proxy.ENVOY], indirect=True)
only_nginx = pytest.mark.parametrize("balancer", [Proxy.NGINX], indirect=True)


@pytest.fixture(params=[Proxy.NGINX, Proxy.ENVOY])
def balancer(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Balancer]:
    with running_api_nodes(tmp_path) as nodes, ExitStack() as stack:
        yield Balancer(request.param, nodes, stack, monkeypatch)


@needs_root
def test_only_connections_to_an_unready_node_are_closed(balancer, monkeypatch):
    monkeypatch.setattr(active_checks, "FINISH_MILLISECONDS", math.inf)
    balancer.leads_to("master-1", "master-2", "master-3")
    before = balancer.connections(6)
    balancer.nodes.running["master-2"].ready = False
    balancer.leads_to("master-1", "master-3")
    assert is_alive(before["master-2"]), "a node may finish its requests"
    monkeypatch.setattr(active_checks, "FINISH_MILLISECONDS", 0)
    eventually(lambda: not is_alive(before["master-2"]), "its connection ends")
    assert is_alive(before["master-1"]) and is_alive(before["master-3"])
    balancer.nodes.running["master-2"].ready = True
    balancer.leads_to("master-1", "master-2", "master-3")
    assert is_alive(before["master-1"]), "through two changes"
    if isinstance(balancer.service, NginxService):
        assert balancer.service.reloads == 2


def test_the_metrics_show_which_nodes_are_up_and_their_connections(balancer, monkeypatch):
    # A real health check is a connection too, and would be counted while it lasts.
    monkeypatch.setattr(
        checked_proxy,
        "readiness_response",
        lambda address: b"HTTP/1.0 200" * (address != balancer.nodes.peers[1].address),
    )
    balancer.leads_to("master-1", "master-3")

    def measured(name):
        balancer.front.up()
        lines = dict(line.rsplit(" ", 1) for line in balancer.context.metrics.render().splitlines())
        return [int(lines[f'kube_ha_balancer_{name}{{server="{node}"}}']) for node in balancer.nodes.running]

    def open_connections():
        """Count the connections to each node. Nginx reloads in the background, so master-2 may have some."""
        names = [name for name, connection in balancer.opened if is_alive(connection)]
        return [names.count(node) for node in balancer.nodes.running]

    assert measured("server_up") == [1, 0, 1]
    eventually(lambda: measured("connections") == open_connections(), "the metric counts the open connections")
    assert all(open_connections()[::2])


def test_all_nodes_are_used_and_connections_stay_open_when_none_is_ready(balancer: Balancer) -> None:
    for node in balancer.nodes.running.values():
        node.ready = False
    eventually(lambda: not balancer.front.up(), "none is ready")
    # The agent keeps closing connections to the first unready node for a moment.
    time.sleep(LATE_CONNECTION_SECONDS)
    connections = balancer.connections(6)
    assert set(connections) == {"master-1", "master-2", "master-3"}
    time.sleep(0.3)
    assert all(is_alive(connection) for connection in connections.values())


def test_node_without_an_etcd_leader_is_removed_immediately(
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
        monkeypatch.setattr(checked_proxy, "LEADER_PORT", port)
        balancer.leads_to("master-2", "master-3")


def test_health_check_of_a_hanging_api_server_times_out(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as hanging:
        monkeypatch.setattr(checked_proxy, "API_PORT", hanging.getsockname()[1])
        # Only the handshake timeout can end this check.
        monkeypatch.setattr(
            checked_proxy, "FRONT", replace(checked_proxy.FRONT, timeout_check=10**9, timeout_connect=10**9)
        )
        assert checked_proxy.ready("127.0.0.1") is False
    assert checked_proxy.ready("127.0.0.1") is None


@only_nginx
def test_number_of_nginx_workers_is_limited(balancer: Balancer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(nginx, "MAX_WORKERS", 2)
    kept = [balancer.connections(6)]
    for ready in (False, True, False):
        balancer.nodes.running["master-2"].ready = ready
        balancer.leads_to(*(name for name in balancer.nodes.running if ready or name != "master-2"))
        kept.append(balancer.connections(6))
    assert [is_alive(connections["master-1"]) for connections in kept] == [False, False, True, True]


def admin(balancer: Balancer, method: str, path: str) -> tuple[int, str]:
    connection = http.client.HTTPConnection("127.0.0.1", balancer.status, timeout=5)
    try:
        connection.request(method, path)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


@only_envoy
def test_envoy_port_serves_metrics_and_rejects_admin_commands(balancer: Balancer) -> None:
    balancer.leads_to("master-1", "master-2", "master-3")
    assert admin(balancer, "POST", "/quitquitquit")[0] == HTTPStatus.FORBIDDEN
    _, metrics = admin(balancer, "GET", envoy.METRICS)
    assert 'envoy_cluster_membership_total{envoy_cluster_name="control-plane"} 3' in metrics


@only_envoy
def test_node_that_is_removed_again_soon_keeps_its_connections(balancer: Balancer) -> None:
    node = balancer.nodes.running["master-2"]
    node.ready = False
    balancer.leads_to("master-1", "master-3")
    time.sleep(LATE_CONNECTION_SECONDS)
    node.ready = True
    balancer.leads_to("master-1", "master-2", "master-3")
    kept = balancer.connections(6)["master-2"]
    node.ready = False
    balancer.leads_to("master-1", "master-3")
    assert is_alive(kept)


@only_envoy
def test_refused_connection_is_retried_on_another_node(balancer: Balancer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(checked_proxy, "readiness_response", lambda _: b"HTTP/1.0 200")
    balancer.leads_to("master-1", "master-2", "master-3")
    balancer.nodes.running["master-2"].shutdown()
    balancer.nodes.running["master-2"].socket.close()
    assert all(balancer.connections(1) for _ in range(6))


@only_envoy
def test_agent_restart_keeps_connections_open(balancer: Balancer) -> None:
    kept = balancer.connections(6)["master-1"]
    create_proxy(balancer.context).run()
    assert is_alive(kept)


@only_envoy
def test_keepalived_state_is_written_only_when_envoy_serves(balancer: Balancer) -> None:
    state = Path(keepalived.STATE)
    balancer.service.kill(UNIT)
    assert not balancer.answers()
    balancer.service.start(UNIT)
    assert balancer.reached()
    assert state.read_text() == "0\n"

    balancer.service.kill(UNIT)
    state.unlink()
    with socket.create_server(("127.0.0.1", balancer.port)), pytest.raises(subprocess.CalledProcessError):
        balancer.service.start(UNIT)
    assert not state.exists()
