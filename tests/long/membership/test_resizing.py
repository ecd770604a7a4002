"""Scale the control plane up and down. Members join and leave automatically, and no write is lost."""

import pytest

from tests.support.machines.stack import eventually
from tests.support.machines.steady_writer import writing

pytestmark = pytest.mark.timeout(1800)


def test_control_plane_scales_to_five_nodes_and_back_to_three(stack):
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

    def node_names():
        return set(stack.kubectl("get", "nodes", "--output=jsonpath={.items[*].metadata.name}").split())

    eventually(lambda: node_names() == before.keys(), node_names, 300)
