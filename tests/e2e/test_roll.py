"""A changed setting reaches every machine, one at a time, under a client that writes."""

import pytest

from kube_ha.local.provider.rolling import is_outdated
from kube_ha.toolchain.progress import heartbeat
from tests.support.machines.steady_writer import PAUSE_SECONDS, writing

pytestmark = pytest.mark.timeout(1500)


def test_a_changed_setting_replaces_one_control_plane_node_at_a_time(stack):
    members, boots = stack.member_ids(stack.leader()), stack.incarnations()
    away = set()

    def look():
        """A node is away from the moment when it starts to leave until its replacement has first been ready."""
        nodes = [view for view in stack.machines().values() if view.role == "master"]
        back.update(view.machine for view in nodes if view.incarnation > boots[view.machine] and view.ready)
        begun = {
            view.machine
            for view in nodes
            if view.phase == "leaving" or view.init_pid is None or view.incarnation > boots[view.machine]
        }
        away.add(frozenset(begun - back))

    back = set()
    stack.pulumi("config", "set", "--path", "kube-ha:etcd.electionMs", "1000")
    with writing(stack, pause=PAUSE_SECONDS), heartbeat(1, look):
        stack.up()
        stack.wait_for_redundancy()
    assert away - {frozenset()} == {frozenset([name]) for name in members}
    assert not any(is_outdated(view) for view in stack.machines().values())
    assert {name: stack.incarnations()[name] - boots[name] for name in members} == dict.fromkeys(members, 1)
    assert stack.member_ids(stack.leader()) == members
