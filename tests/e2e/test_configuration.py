"""Flags change in place, and a broken flag stops at the first node, while a client writes."""

import pytest

from tests.support.machines.configuring import flags, nodes, processes, restarted_for, update
from tests.support.machines.steady_writer import PAUSE_SECONDS, writing

pytestmark = pytest.mark.timeout(1500)


def test_a_flag_changes_in_place_and_a_broken_flag_stops_at_the_first_node(stack):
    boots, before = stack.incarnations(), {node: processes(stack, node) for node in nodes(stack)}
    working = {"service-node-port-range": "20000-32767"}
    with writing(stack, pause=PAUSE_SECONDS):
        update(stack, apiServer={"extraArgs": working})
        tried = {node: restarted_for(stack, node) for node in nodes(stack)}
        failed = update(stack, apiServer={"extraArgs": {**working, "--goaway-chance": 0.5}}, fails=True)
    assert "--goaway-chance can not be less than 0 or greater than 0.02" in failed.output
    assert sorted(restarted_for(stack, node) - count for node, count in tried.items()) == [0, 0, 1]
    stack.kubectl("create", "service", "nodeport", "low", "--tcp=80", "--node-port=20001", "--dry-run=server")
    assert stack.incarnations() == boots
    for node in nodes(stack):
        assert {"--service-node-port-range=20000-32767", "--goaway-chance=0.001"} <= set(flags(stack, node))
        after = processes(stack, node)
        assert all(after[program] == before[node][program] for program in ("etcd", "kubelet", "containerd"))

    update(stack, apiServer={"extraArgs": working})
    assert sum(restarted_for(stack, node) for node in tried) == sum(tried.values()) + 1
