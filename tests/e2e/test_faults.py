"""A killed leader, a partitioned zone and a lost disk, each while a client writes."""

import pytest

from tests.support.machines.agent_log import await_row
from tests.support.machines.steady_writer import PAUSE_SECONDS, writing

pytestmark = pytest.mark.timeout(900)


def test_service_resumes_without_the_zone_of_the_leader_and_the_active_balancer(stack):
    zone = stack.move_leader_to_balancer_zone()
    members = stack.member_ids(stack.leader())
    with writing(stack, pause=PAUSE_SECONDS) as writer:
        stack.injector.cut(zone, "silent")
        writer.await_service()
        stack.injector.heal()
        stack.wait_for_redundancy()
    assert [stack.member_ids(name) for name in members] == [members] * 3


def test_service_survives_a_killed_leader_that_rejoins_with_an_empty_disk(stack):
    lost = stack.leader()
    members, boots = stack.member_ids(lost), stack.incarnations()
    with writing(stack, pause=PAUSE_SECONDS) as writer:
        stack.injector.kill(lost)
        # Keep the replacement partitioned until the other two members have served alone.
        stack.injector.cut(lost, "link")
        writer.await_service()
        stack.injector.wipe(lost)
        stack.injector.heal()
        await_row(stack, lost, 7)
        stack.wait_for_redundancy()
        written = {f"/registry/configmaps/default/{name}" for name in writer.acknowledged[:]}
        assert written <= set(stack.etcdctl(lost, "get", "/registry/configmaps/", "--prefix", "--keys-only").split())
    assert {name for name, count in stack.incarnations().items() if count != boots[name]} == {lost}
    after = stack.member_ids(lost)
    assert after[lost] != members[lost]
    assert [stack.member_ids(name) for name in members] == [{**members, lost: after[lost]}] * 3
