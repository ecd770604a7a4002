"""Tests of the check of an external load balancer, with real load balancers and with misconfigured ones."""

import itertools
import shutil
import socket
import ssl
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from kube_ha import cluster_tls
from kube_ha.cli.balancers import balancer, balancer_check
from kube_ha.control_plane.balancers.front import Front
from kube_ha.node.backup.throwaway import free_ports
from kube_ha.node.base.timeouts import API_PORT
from kube_ha.node.keys.certificates import Request, parse_ca
from kube_ha.operations.base.finding import Kind
from tests.support.agent.cas import ca_secret
from tests.support.agent.processes import eventually
from tests.support.cli.api_nodes import Node, Nodes, running_api_nodes

START_COMMANDS = {
    "haproxy": ("haproxy", "-db", "-f"),
    "nginx": ("nginx", "-g", "daemon off;", "-c"),
    "envoy": (str(Path(sys.executable).with_name("envoy")), "--use-dynamic-base-id", "--log-level", "error", "-c"),
}
WITH_READINESS_CHECKS = ("haproxy", "envoy")
"""Load balancers that check the readiness of nodes."""


@pytest.fixture
def nodes(tmp_path: Path) -> Iterator[Nodes]:
    with running_api_nodes(tmp_path) as running_nodes:
        yield running_nodes


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as processes:
        yield processes


def start_balancer(kind: str, nodes: Nodes, stack: ExitStack, written: str = "", instead: str = "") -> int:
    """Start a load balancer that runs until `stack` closes, and return its port. `instead` replaces the text `written`
    in the generated configuration.
    """
    program, *options = START_COMMANDS[kind]
    binary = shutil.which(program, path=f"/usr/sbin:/usr/bin:{Path(sys.executable).parent}")
    if binary is None:
        pytest.skip(f"{program} is not installed")
    (port,) = free_ports(1)
    text = balancer.KINDS[kind](Front(stack="local", address=None, port=port, nodes=nodes.peers))
    file = nodes.folder / f"{kind}.yaml"
    assert written in text
    file.write_text(text.replace(str(API_PORT), str(nodes.port)).replace(written, instead or written))
    process = subprocess.Popen([binary, *options, file], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    stack.callback(process.wait)
    stack.callback(process.terminate)
    eventually(lambda: listens(port), f"{kind} listens")
    return port


def listens(port: int) -> bool:
    with suppress(OSError), socket.create_connection(("127.0.0.1", port), 1):
        return True
    return False


def run_check(port: int, nodes: Nodes, idle: float = 0.2) -> dict[str, str]:
    """Return the kind of each finding, keyed by its text."""
    text = nodes.kubeconfig(port)
    return {
        finding.text: finding.kind for finding in balancer_check.findings(text, nodes.peers, port=nodes.port, idle=idle)
    }


def problems(port: int, nodes: Nodes, idle: float = 0.2) -> list[str]:
    return [text for text, kind in run_check(port, nodes, idle).items() if kind is Kind.PROBLEM]


@pytest.mark.parametrize("kind", START_COMMANDS)
def test_generated_configuration_passes_the_check(kind: str, nodes: Nodes, stack: ExitStack) -> None:
    findings = run_check(start_balancer(kind, nodes, stack), nodes)
    assert Kind.PROBLEM not in findings.values(), findings
    # Each Envoy thread has its own round robin.
    assert not any("received no connections" in text for text in findings)


@pytest.mark.parametrize("kind", START_COMMANDS)
def test_unready_node_gets_connections_only_without_readiness_checks(
    kind: str, nodes: Nodes, stack: ExitStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(balancer_check, "DETECTION_SECONDS", 2.5)
    port = start_balancer(kind, nodes, stack)
    nodes.running["master-2"].ready = False
    expected = [
        "master-2 is not ready, but the load balancer still sends connections to it."
        " Configure the load balancer with an HTTPS health check on /readyz"
    ]
    assert problems(port, nodes) == ([] if kind in WITH_READINESS_CHECKS else expected)


@pytest.mark.parametrize("kind", WITH_READINESS_CHECKS)
def test_connections_to_a_node_are_closed_when_it_becomes_unready(kind: str, nodes: Nodes, stack: ExitStack) -> None:
    port = start_balancer(kind, nodes, stack)
    time.sleep(1)  # Envoy and HAProxy have marked all nodes ready by then.
    tls = cluster_tls.client_context(nodes.issuer.certificate.decode())
    front = balancer_check.Endpoint("127.0.0.1", port, tls)
    node = nodes.running["master-3"]

    def of_the_node(connection: ssl.SSLSocket) -> bool:
        return str(node.server_address[0]) in str(connection.getpeercert())

    # Each Envoy thread has its own round robin, so a node gets its first connection after a random number.
    connections = [stack.enter_context(front.connect()) for _ in range(30)]
    lost, others = [*filter(of_the_node, connections)], [*itertools.filterfalse(of_the_node, connections)]
    assert lost and others
    node.ready = False
    for connection in lost:
        connection.settimeout(5)
        with suppress(ConnectionError, ssl.SSLEOFError):
            assert connection.recv(1) == b""
    for connection in others:
        connection.settimeout(0.05)
        with pytest.raises(TimeoutError):
            connection.recv(1)


def test_load_balancer_that_terminates_tls_is_a_problem(nodes: Nodes, stack: ExitStack) -> None:
    other = parse_ca(ca_secret("another"), "another")
    request = Request("balancer", addresses=("127.0.0.1",), server=True)
    (problem,) = problems(start_tls_server(nodes.tls("other", request, other), stack), nodes)
    assert "does not present the API server's certificate" in problem
    assert problem.endswith("Configure it to forward TCP unchanged (layer 4)")


def test_load_balancer_that_drops_the_client_certificate_is_a_problem(nodes: Nodes, stack: ExitStack) -> None:
    tls = nodes.tls("same", Request("balancer", addresses=("127.0.0.1",), server=True))
    tls.verify_mode = ssl.CERT_NONE
    (problem,) = problems(start_tls_server(tls, stack), nodes)
    assert "does not pass the administrator's client certificate through (HTTP 403)" in problem


def start_tls_server(tls: ssl.SSLContext, stack: ExitStack) -> int:
    """Start a server that terminates TLS itself, and return its port."""
    return stack.enter_context(Node(("127.0.0.1", 0), tls).serving()).server_port


def test_unreachable_load_balancer_and_short_idle_timeout_are_problems(nodes: Nodes, stack: ExitStack) -> None:
    (closed_port,) = free_ports(1)
    (problem,) = problems(closed_port, nodes)
    assert "no API server responds through" in problem
    port = start_balancer("haproxy", nodes, stack, "timeout client 1h", "timeout client 500ms")
    (problem,) = problems(port, nodes, idle=1.0)
    assert problem.startswith(
        "a test connection through the load balancer was closed after 1 s of idle time."
        " Raise the load balancer's idle timeout"
    )
