"""Tests of when a Node counts as Ready."""

from typing import Any

import pytest

from tests.emulation.runs.region.cluster import UNINITIALIZED, is_ready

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
