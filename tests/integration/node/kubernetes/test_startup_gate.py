"""A starting API server refuses clients, except after a restore. Each machine is a new network namespace."""

import sys

import pytest

from tests.support.agent.processes import in_namespaces

SCRIPT = """
import os, select, socket, subprocess, sys, time
from unittest.mock import Mock
from kube_ha.node.kubernetes import startup_gate

def outcome(client, seconds):
    if not select.select([], [client], [], seconds)[1]:
        return "waiting"
    return "refused" if client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) else "connected"

subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
startup_gate.load_rules(
    "add table ip proxy; add chain ip proxy c { type nat hook output priority -100; tcp dport 443 redirect to 6443; }"
)
server, client = socket.create_server(("127.0.0.1", 6443)), socket.socket()
gate, context = startup_gate.StartupGate(), Mock(restoring_at=time.monotonic() - int(sys.argv[1]))
startup_gate.static_pods.processes = lambda _: [os.getpid()]
startup_gate.can_authorize = Mock(side_effect=[False, True])
gate.look(context)
socket.create_connection(("127.0.0.1", 6443), 30)
client.setblocking(False)
client.connect_ex(("127.0.0.1", 443))
print(first := outcome(client, 2))
gate.look(context)
if first == "waiting":
    print(outcome(client, 30))
"""


@pytest.mark.parametrize(("since_restore", "expected"), [(0, ["waiting", "connected"]), (31, ["refused"])])
def test_a_client_of_the_service_waits_only_after_a_restore(since_restore, expected):
    assert list(in_namespaces(sys.executable, "-c", SCRIPT, str(since_restore))) == expected


OWN_PORTS = """
import socket, subprocess
from kube_ha.node.hosts import probes
from kube_ha.node.kubernetes import startup_gate as gate

subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
servers = {number: socket.create_server(("127.0.0.1", number)) for number in (2379, 6443)}
for rules in ("", gate.CLOSED, gate.DELAYING, gate.OPEN):
    gate.load_rules(rules)
    print([number for number in servers if probes.is_blocked(("127.0.0.1", "tcp", number), "127.0.0.1")])
"""


def test_a_host_reports_its_api_port_as_down_while_the_gate_is_closed():
    """Otherwise the port test of a new host would blame the user's firewall."""
    assert list(in_namespaces(sys.executable, "-c", OWN_PORTS)) == ["[]", "[6443]", "[6443]", "[]"]
