"""A changed setting replaces the machines one at a time, while a client writes."""

import pytest

from kube_ha.local.cloud.rolling import is_outdated
from kube_ha.toolchain.progress import heartbeat
from tests.support.machines.steady_writer import PAUSE_SECONDS, writing

pytestmark = pytest.mark.timeout(1500)


def test_a_changed_setting_replaces_one_control_plane_node_at_a_time(stack):
    members, boots = stack.member_ids(stack.leader()), stack.incarnations()
    unavailable = set()

    def sample():
        """Record the unavailable nodes: each counts from when it starts to leave until its replacement is ready."""
        nodes = [view for view in stack.machines().values() if view.role == "master"]
        replaced.update(view.machine for view in nodes if view.incarnation > boots[view.machine] and view.ready)
        started = {
            view.machine
            for view in nodes
            if view.phase == "leaving" or view.init_pid is None or view.incarnation > boots[view.machine]
        }
        unavailable.add(frozenset(started - replaced))

    replaced = set()
    stack.pulumi("config", "set", "--path", "kube-ha:etcd.electionMs", "1000")
    with writing(stack, pause=PAUSE_SECONDS), heartbeat(1, sample):
        stack.up()
        stack.wait_for_redundancy()
    assert unavailable - {frozenset()} == {frozenset([name]) for name in members}
    assert not any(is_outdated(view) for view in stack.machines().values())
    assert {name: stack.incarnations()[name] - boots[name] for name in members} == dict.fromkeys(members, 1)
    assert stack.member_ids(stack.leader()) == members
