"""Restore a cluster of three control plane nodes while one node is partitioned."""

import pytest

from tests.support.machines.stack import Stack

pytestmark = pytest.mark.timeout(900)


def members(stack: Stack) -> list[str]:
    """Return the names of the machines that run an etcd member."""
    return [machine.name for machine in stack.cluster.view().members]


def test_partitioned_machine_joins_the_restored_cluster_without_reverting_writes(stack: Stack) -> None:
    stack.make("snapshot")
    late = next(machine for machine in members(stack) if machine != stack.cluster.leader())
    stack.injector.cut(late, "silent")
    output = stack.make("restore", "YES=1").output
    print(output)
    assert f"{late}: " not in output
    stack.kubectl("create", "configmap", "since")
    stack.injector.heal()
    stack.wait_for_redundancy()
    key = "/registry/configmaps/default/since"
    assert key in stack.etcdctl(late, "get", key, "--keys-only", "--consistency=s")
    stack.kubectl("delete", "configmap", "since")
