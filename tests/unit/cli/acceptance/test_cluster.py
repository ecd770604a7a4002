"""When a Node counts as Ready, and a cluster as settled."""

from dataclasses import replace
from typing import Any

import pytest

from kube_ha.cli.acceptance.cluster import UNINITIALIZED, Cluster, is_ready, unsettled
from kube_ha.cli.acceptance.steps import CheckError
from kube_ha.cli.status.assess import assess
from kube_ha.cli.status.model import Instance, Observations
from kube_ha.operations.base.refused import RefusedError
from tests.unit.cli.status import test_status as status

UNREACHABLE = "node.kubernetes.io/unreachable"


def node(ready: str, *taints: str) -> dict[str, Any]:
    conditions = [{"type": "MemoryPressure", "status": "False"}, {"type": "Ready", "status": ready}]
    return {"status": {"conditions": conditions}, "spec": {"taints": [{"key": taint} for taint in taints]}}


@pytest.mark.parametrize(
    ("node_object", "expected"),
    [
        (node("True"), True),
        (node("True", "node-role.kubernetes.io/control-plane"), True),
        (node("False"), False),
        (node("Unknown", UNREACHABLE), False),
        # The cloud controller manager has not initialized the node yet.
        (node("True", UNINITIALIZED), False),
        ({"status": {}, "spec": {}}, False),
    ],
)
def test_node_is_ready_when_its_condition_is_true_and_it_is_initialized(
    node_object: dict[str, Any], expected: bool
) -> None:
    assert is_ready(node_object) is expected


def registered(name, ready="True"):
    return {**status.node(name, ready), "spec": {"providerID": f"aws:///zone-a/i-{name}"}}


@pytest.fixture
def observed():
    return Observations(
        "prod",
        status.NOW,
        {"controlPlane": "self-managed", "masters": status.PLACES, "members": status.PLACES},
        nodes=[*map(registered, status.NAMES)],
        instances=[Instance(f"i-{name}", name, "master", "zone-a") for name in status.NAMES],
        heartbeats={name: status.beat(name) for name in status.NAMES},
    )


def test_a_terminated_instance_must_be_gone(observed):
    assert not list(unsettled(observed))
    assert list(unsettled(observed, gone="i-master-2")) == ["instance i-master-2 still exists"]


def test_the_node_of_a_predecessor_does_not_count_for_a_new_instance(observed):
    observed.instances[0] = replace(observed.instances[0], id="i-new")
    assert assess(observed).healthy
    assert list(unsettled(observed)) == [
        "instance i-new has no Ready Node",
        "the current instance of master-1 has not reported",
    ]


def test_a_worker_without_a_node_an_update_and_an_unreadable_source_are_obstacles(observed):
    observed.instances[2] = replace(observed.instances[2], outdated=True)
    observed.instances.append(Instance("i-worker", "", "worker", "zone-a"))
    observed.errors["bucket"] = "denied"
    assert list(unsettled(observed)) == [
        "cannot read the bucket: denied",
        "updating master-3, i-worker",
        "instance i-worker has no Ready Node",
    ]


@pytest.mark.parametrize(
    ("nodes", "reasons"),
    [
        ([], ["no Node has registered"]),
        ([registered("a"), registered("b", "False")], ["not Ready: b"]),
        ([registered("a")], []),
    ],
)
def test_a_managed_cluster_needs_ready_nodes(nodes, reasons):
    assert list(unsettled(Observations("prod", status.NOW, {"controlPlane": "managed"}, nodes=nodes))) == reasons


def test_a_wait_that_times_out_names_the_last_error():
    def obstacle():
        raise RefusedError("kubectl: connection\n refused")

    with pytest.raises(CheckError, match="until the pod runs, but: kubectl: connection refused"):
        Cluster(None).wait("the pod runs", obstacle, seconds=0, pause=0)
