"""A flag changes in place while a client writes. The long group `configuration` tests broken flags."""

import pytest

from tests.support.machines.configuring import flags, nodes, processes, update
from tests.support.machines.steady_writer import PAUSE_SECONDS, writing

pytestmark = pytest.mark.timeout(1500)


def test_a_flag_changes_in_place(stack):
    boots, before = stack.incarnations(), {node: processes(stack, node) for node in nodes(stack)}
    with writing(stack, pause=PAUSE_SECONDS):
        update(stack, apiServer={"extraArgs": {"service-node-port-range": "20000-32767"}})
    stack.kubectl("create", "service", "nodeport", "low", "--tcp=80", "--node-port=20001", "--dry-run=server")
    assert stack.incarnations() == boots
    for node in nodes(stack):
        assert "--service-node-port-range=20000-32767" in flags(stack, node)
        after = processes(stack, node)
        assert all(after[program] == before[node][program] for program in ("etcd", "kubelet", "containerd"))
