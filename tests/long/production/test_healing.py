"""The agent detects a component that hangs, restarts it, and reports this on the Node."""

import json
from typing import Any

import pytest

from kube_ha.node.healing.remedies import GRACE_SECONDS, Part
from tests.support.machines.stack import Stack, eventually

pytestmark = pytest.mark.timeout(900)

REPORT_SECONDS = 120
"""The agent checks every 30 s, and reports when an API server is reachable."""
REPAIR_SECONDS = GRACE_SECONDS[Part.KUBELET] + 2 * REPORT_SECONDS
KUBELET_HANGS = "kubelet failed its health check (the component is not responding"
RESTARTED = "restarting kubelet, which failed its health check (the component is not responding"


def problem(stack: Stack, node: str) -> Any:
    """Return the Node's `ControlPlaneProblem` condition, or None if the agent has not set it yet."""
    conditions = json.loads(stack.kubectl("get", "node", node, "--output=json"))["status"]["conditions"]
    return next((condition for condition in conditions if condition["type"] == "ControlPlaneProblem"), None)


def restarts(stack: Stack, node: str) -> set[str]:
    """Return the name and message of each `Restarted` event of the Node."""
    selector = f"--field-selector=reason=Restarted,involvedObject.name={node}"
    columns = "--output=custom-columns=NAME:.metadata.name,WORDS:.message"
    return {" ".join(line.split()) for line in stack.kubectl("get", "events", selector, columns).splitlines()}


def test_hung_kubelet_is_restarted_and_reported_on_the_node(stack: Stack) -> None:
    def current_condition() -> Any:
        return problem(stack, "master-2")

    def has_condition(status: str, text: str) -> bool:
        condition = current_condition()
        return condition["status"] == status and text in condition["message"]

    # The condition may still show a fault from an earlier test.
    eventually(lambda: has_condition("False", ""), current_condition, REPAIR_SECONDS)
    before = restarts(stack, "master-2")
    stack.injector.run("master-2", "pkill", "--signal=STOP", "--exact", "kubelet")
    eventually(lambda: has_condition("True", KUBELET_HANGS), current_condition, REPORT_SECONDS)
    eventually(lambda: has_condition("False", ""), current_condition, REPAIR_SECONDS)

    def has_event() -> bool:
        return any(RESTARTED in event for event in restarts(stack, "master-2") - before)

    eventually(has_event, lambda: restarts(stack, "master-2"), REPORT_SECONDS)
