"""Settings change in place on three nodes. A broken value harms at most one node, even if that node then fails."""

import pytest

from kube_ha.node.base.timeouts import NODE_SILENT_SECONDS
from tests.support.machines.clone import PRODUCTION
from tests.support.machines.configuring import edit, flags, nodes, processes, restarted_for, up_command, update
from tests.support.machines.stack import UP_SECONDS, Stack, eventually
from tests.support.machines.steady_writer import PAUSE_SECONDS, writing

pytestmark = pytest.mark.timeout(1800)

WORKING = {"max-requests-inflight": 800}
CLOSED_PORT = "https://127.0.0.1:1"
MANIFEST = "/etc/kubernetes/manifests/kube-apiserver.yaml"
PAUSE_NEW_API_SERVER = (
    "until pkill -STOP --full '^[^ ]*kube-apiserver .*--goaway-chance=0.002'; do sleep 0.02; done;"
    f" sleep {NODE_SILENT_SECONDS + 10}; pkill -CONT --exact kube-apiserver"
)
"""Pause the API server as soon as it exists. A later pause can outlast its time limit for etcd, and then it exits."""


@pytest.fixture(scope="module")
def stack(clone, bring_up):
    """Yield a stack that has its settings from its first update on."""
    edit(Stack(PRODUCTION, clone), apiServer={"extraArgs": WORKING}, etcd={"extraArgs": {"max-txn-ops": 256}})
    with bring_up(PRODUCTION) as stack:
        yield stack


def test_the_first_update_applies_the_settings_to_every_node(stack):
    for node in nodes(stack):
        assert "--max-requests-inflight=800" in flags(stack, node)
        assert '"max-txn-ops": 256' in stack.injector.run(node, "cat", "/etc/kube-ha/etcd/etcd.json")


def test_a_flag_that_ends_the_api_server_stops_at_the_first_node(stack):
    boots, before = stack.incarnations(), {node: processes(stack, node) for node in nodes(stack)}
    tried = {node: restarted_for(stack, node) for node in nodes(stack)}
    with writing(stack, pause=PAUSE_SECONDS):
        failed = update(stack, apiServer={"extraArgs": {**WORKING, "--goaway-chance": 0.5}}, fails=True)
    assert "--goaway-chance can not be less than 0 or greater than 0.02" in failed.output
    assert sorted(restarted_for(stack, node) - count for node, count in tried.items()) == [0, 0, 1]
    assert stack.incarnations() == boots
    for node in nodes(stack):
        assert {"--max-requests-inflight=800", "--goaway-chance=0.001"} <= set(flags(stack, node))
        after = processes(stack, node)
        assert all(after[program] == before[node][program] for program in ("etcd", "kubelet", "containerd"))

    update(stack, apiServer={"extraArgs": WORKING})
    assert sum(restarted_for(stack, node) for node in tried) == sum(tried.values()) + 1


@pytest.mark.parametrize(
    ("settings", "error"),
    [
        # A standby controller manager accepts this value. Only the leader fails.
        ({"controllerManager": {"extraArgs": {"node-cidr-mask-size-ipv6": 64}}}, "single-stack IPv4 cluster"),
        # These components are healthy, although they cannot reach the API.
        ({"controllerManager": {"extraArgs": {"master": CLOSED_PORT}}}, "did not become the leader"),
        ({"scheduler": {"extraArgs": {"master": CLOSED_PORT}}}, "sched-handler-sync"),
        # This API server is ready, but no node could use it.
        ({"apiServer": {"extraArgs": {**WORKING, "authorization-mode": "RBAC"}}}, "would lose its access"),
    ],
)
def test_a_value_that_passes_the_health_check_stops_at_the_first_node(stack, settings, error):
    stack.wait_for_redundancy()
    tried = {node: restarted_for(stack, node) for node in nodes(stack)}
    try:
        assert error in update(stack, fails=True, **settings).output
    finally:
        edit(stack, controllerManager=None, scheduler=None, apiServer={"extraArgs": WORKING})
    assert sorted(restarted_for(stack, node) - count for node, count in tried.items()) == [0, 0, 1]


@pytest.mark.parametrize("fault", ["power failure", "agent crash"])
def test_a_node_that_fails_with_a_broken_value_returns_with_the_working_one(stack, fault):
    stack.wait_for_redundancy()
    edit(stack, apiServer={"extraArgs": {**WORKING, "goaway-chance": 0.5}})

    def broken():
        return [node for node in nodes(stack) if "goaway-chance=0.5" in stack.injector.run(node, "cat", MANIFEST)]

    with writing(stack, pause=PAUSE_SECONDS):
        process = stack.start(*up_command(stack))
        eventually(lambda: len(broken()) == 1, stack.problems, 300)
        (node,) = broken()
        if fault == "power failure":
            stack.injector.kill(node)
        else:
            stack.injector.run(node, "systemctl", "kill", "--signal=KILL", "kube-ha-agent")
        output, _ = process.communicate(timeout=UP_SECONDS)
        stack.wait_for_redundancy()
    assert process.returncode != 0
    assert "--goaway-chance can not be" in output
    for node in nodes(stack):
        assert {"--max-requests-inflight=800", "--goaway-chance=0.001"} <= set(flags(stack, node))


def test_a_machine_that_boots_after_a_rejection_gets_the_working_settings(stack):
    boots, tried = stack.incarnations()["master-2"], restarted_for(stack, "master-2")
    stack.injector.kill("master-2")
    eventually(lambda: stack.incarnations()["master-2"] > boots, stack.problems, 120)
    stack.wait_for_redundancy()
    assert {"--max-requests-inflight=800", "--goaway-chance=0.001"} <= set(flags(stack, "master-2"))
    assert restarted_for(stack, "master-2") == tried
    assert "rejected the new settings" in stack.machines()["master-2"].message


def test_a_node_stays_ready_while_its_api_server_starts_slowly(stack):
    def ready_since():
        query = '{.items[*].status.conditions[?(@.type=="Ready")].lastTransitionTime}'
        return stack.kubectl("get", "nodes", f"--output=jsonpath={query}")

    def started():
        return [node for node, count in tried.items() if restarted_for(stack, node) > count]

    stack.wait_for_redundancy()
    tried, before = {node: restarted_for(stack, node) for node in nodes(stack)}, ready_since()
    edit(stack, apiServer={"extraArgs": {**WORKING, "goaway-chance": 0.002}})
    process = stack.start(*up_command(stack))
    eventually(lambda: len(started()) == 1, stack.problems, 300)
    stack.injector.run(started()[0], "sh", "-c", PAUSE_NEW_API_SERVER, timeout=120)
    output, _ = process.communicate(timeout=UP_SECONDS)
    assert process.returncode == 0, output
    assert ready_since() == before


def test_a_working_flag_changes_in_place_while_a_client_writes(stack):
    stack.wait_for_redundancy()
    boots, before = stack.incarnations(), {node: processes(stack, node) for node in nodes(stack)}
    with writing(stack, pause=PAUSE_SECONDS):
        update(stack, apiServer={"extraArgs": {**WORKING, "service-node-port-range": "20000-32767"}})
    stack.kubectl("create", "service", "nodeport", "low", "--tcp=80", "--node-port=20001", "--dry-run=server")
    assert stack.incarnations() == boots
    for node in nodes(stack):
        assert "--service-node-port-range=20000-32767" in flags(stack, node)
        after = processes(stack, node)
        assert all(after[program] == before[node][program] for program in ("etcd", "kubelet", "containerd"))
