"""More masters and fewer again: members join and leave by themselves, and a client that writes loses nothing."""

import pytest

from tests.support.machines.steady_writer import writing

pytestmark = pytest.mark.timeout(1800)


def test_a_stack_gets_five_control_plane_nodes_and_then_three_again(stack):
    before = stack.member_ids(stack.leader())
    with writing(stack) as writer:
        for masters in (5, 3):
            stack.pulumi("config", "set", "kube-ha:masters", str(masters))
            print(f"{masters} nodes after {stack.make('up', timeout=1200).seconds:.0f} s")
            stack.wait_for_redundancy()
            writer.await_service()
            members = stack.member_ids(stack.leader())
            assert members.keys() == {f"master-{number}" for number in range(1, masters + 1)}
            assert members.items() >= before.items(), "a member came back with another ID"
