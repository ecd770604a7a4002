"""Pods regain their network after a firewall reload, on a worker and on a control plane node."""

import json
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from kube_ha.node.network import repairing
from tests.long.production.test_worker import CLIENT_SCRIPT
from tests.support.machines import pods, worker
from tests.support.machines.stack import Stack, eventually
from tests.support.machines.worker import READY_SECONDS

pytestmark = pytest.mark.timeout(900)

TABLES = ("table ip kube-ha", "table ip kube-proxy", "table inet kube-network-policies")
RENEWAL = "clusterrolebinding/kubeadm:node-autoapprove-certificate-rotation"
OCCUPY_QUEUE = """
import glob, os, signal, socket, struct, time
from pathlib import Path

def text(name):
    try:
        return Path(name).read_text()
    except OSError:
        return ""

for name in glob.glob("/proc/[0-9]*/comm"):
    if text(name) == "netpol\\n":
        os.kill(int(name.split("/")[2]), signal.SIGKILL)
# NFQNL_CFG_CMD_BIND for the queue 100. See linux/netfilter/nfnetlink_queue.h.
bind = struct.pack("=IHHII", 28, 0x302, 5, 0, 0) + struct.pack("!BBH", 0, 0, 100) + struct.pack("=HHB3x", 8, 1, 1)
kernel = socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, 12)
while kernel.send(bind) and struct.unpack_from("=i", kernel.recv(4096), 16)[0]:
    time.sleep(0.01)
while not any("could not open nfqueue" in text(name) for name in glob.glob("/var/log/pods/*network-policies*/*/*")):
    time.sleep(0.2)
"""
"""Restart kube-network-policies, and hold its queue until the new process has failed to open it."""


@contextmanager
def damaged(stack: Stack, name: str) -> Iterator[None]:
    """Damage a node, and check that a new pod on it uses DNS and Services afterwards."""

    def tables() -> set[str]:
        return set(stack.injector.run(name, "nft", "list", "tables").splitlines())

    def output() -> str:
        return stack.kubectl("logs", "repaired", "--ignore-errors")

    eventually(lambda: tables() >= set(TABLES), tables, READY_SECONDS)
    stack.injector.run(name, "sh", "-ec", "nft flush ruleset; sysctl -q net.ipv4.ip_forward=0")
    eventually(lambda: tables() >= set(TABLES), tables, READY_SECONDS)
    assert stack.injector.run(name, "sysctl", "-n", "net.ipv4.ip_forward").strip() == "1"
    stack.kubectl("run", "repaired", "--image=none", "--overrides", json.dumps(pods.python(name, CLIENT_SCRIPT)))
    try:
        eventually(lambda: "ok" in output(), output, READY_SECONDS)
        yield
    finally:
        stack.kubectl("delete", "pod", "repaired", "--grace-period=0", "--force")


def assert_policy_controller_returns(stack: Stack, name: str) -> None:
    """Stop a node's policy controller, and check that a new one opens the queue.

    A packet at the wrong moment has the same effect as the occupied queue, but cannot be timed.
    """

    def queues() -> list[str]:
        return stack.injector.run(name, "cat", "/proc/net/netfilter/nfnetlink_queue").split()[:1]

    eventually(lambda: queues() == ["100"], queues, READY_SECONDS)
    stack.injector.run(name, "python3", "-c", OCCUPY_QUEUE, timeout=READY_SECONDS)
    eventually(lambda: queues() == ["100"], queues, READY_SECONDS)


def repair_log(stack: Stack, name: str) -> str:
    return stack.injector.run(name, "journalctl", f"--unit={repairing.UNIT}", "--no-pager")


@pytest.fixture
def new_worker(stack: Stack) -> Iterator[str]:
    with worker.joined(stack, worker.printed_user_data(stack)) as name:
        worker.await_ready(stack, name)
        yield name


def test_worker_restores_its_network(stack: Stack, new_worker: str) -> None:
    with damaged(stack, new_worker):
        assert "restarted kube-proxy" in repair_log(stack, new_worker)


def test_worker_restarts_a_policy_controller_that_failed_to_start(stack: Stack, new_worker: str) -> None:
    assert_policy_controller_returns(stack, new_worker)
    assert "stopped enforcing NetworkPolicies" in repair_log(stack, new_worker)


def test_control_plane_node_restores_its_network(stack: Stack) -> None:
    with damaged(stack, "master-1"):
        assert "restored the nftables table ip kube-ha" in stack.console("master-1")


def test_control_plane_node_restarts_a_policy_controller_that_failed_to_start(stack: Stack) -> None:
    assert_policy_controller_returns(stack, "master-2")
    assert "stopped enforcing NetworkPolicies" in stack.console("master-2")


def test_binding_for_certificate_renewals_comes_back(stack: Stack) -> None:
    def binding() -> str:
        return stack.kubectl("get", RENEWAL, "--ignore-not-found", "--output=jsonpath={.subjects}")

    stack.kubectl("delete", RENEWAL)
    eventually(lambda: "system:nodes" in binding(), binding, READY_SECONDS)
