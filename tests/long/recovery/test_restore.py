"""A cluster of three masters is restored with one command: what came after the snapshot is gone, all else is there."""

import pytest

from tests.support.machines.stack import Stack

pytestmark = pytest.mark.timeout(900)


def members(stack: Stack) -> list[str]:
    """Machines that carry one; each is a master here."""
    return [machine.name for machine in stack.cluster.view().members]


def test_a_machine_that_was_cut_off_comes_late_and_rewinds_nothing(stack: Stack) -> None:
    stack.make("snapshot")
    late = next(machine for machine in members(stack) if machine != stack.cluster.leader())
    stack.injector.cut(late, "silent")
    said = stack.make("restore", "YES=1").output
    print(said)
    assert f"{late}: " not in said
    stack.kubectl("create", "configmap", "since")
    stack.injector.heal()
    stack.wait_for_redundancy()
    key = "/registry/configmaps/default/since"
    assert key in stack.etcdctl(late, "get", key, "--keys-only", "--consistency=s")
    stack.kubectl("delete", "configmap", "since")
