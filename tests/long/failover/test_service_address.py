"""Clients in pods, which use the `kubernetes` Service, fail over quickly when a control plane node is lost."""

import json
import time
from pathlib import Path

import pytest

from kube_ha.node.network.api_failover import HOLDS_SECONDS, PORT, RETURN_SECONDS
from tests.support.machines import pods, service_clients
from tests.support.machines.stack import Stack, eventually
from tests.support.machines.steady_writer import Writer, delete_written

pytestmark = pytest.mark.timeout(900)

ADDRESS = "10.96.0.1"
BEFORE_SECONDS = 5
AFTER_SECONDS = 50
"""Longer than the 45 s after which a client closes a silent connection by itself."""
TIMEOUT_PROBLEMS = ("TimeoutError", "silent")
CLOSED_PROBLEMS = ("ConnectionResetError", "BrokenPipeError", "RemoteDisconnected", "SSLEOFError")


@pytest.mark.parametrize("fault", ["cut", "kill"])
def test_clients_in_pods_fail_over_to_the_other_control_plane_nodes(stack: Stack, fault: str) -> None:
    view = stack.view()
    lost, node = [machine for machine in view.members if machine.name != view.leader]
    endpoints = ("get", "endpointslice", "kubernetes", "--output=jsonpath={..addresses[*]}")
    eventually(lambda: lost.address in stack.kubectl(*endpoints).split(), lambda: stack.kubectl(*endpoints), 120)
    # The node still avoids an API server that has just returned from the previous test's fault.
    time.sleep(RETURN_SECONDS + HOLDS_SECONDS)
    program = Path(service_clients.__file__).read_text()
    seconds = BEFORE_SECONDS + AFTER_SECONDS
    pod = pods.python(node.name, program, ADDRESS, str(PORT), str(seconds))
    phase = ("get", "pod", "clients", "--output=jsonpath={.status.phase}")
    stack.kubectl("run", "clients", "--image=none", "--overrides", json.dumps(pod))
    try:
        eventually(lambda: stack.kubectl(*phase) == "Running", lambda: stack.kubectl("describe", "pod", "clients"), 60)
        with Writer(stack.kubeconfig) as writer:
            time.sleep(BEFORE_SECONDS)
            fault_time = time.time()
            if fault == "cut":
                stack.injector.cut(lost.zone, "silent")
            else:
                stack.injector.kill(lost.name)
            injected_time = time.time()
            eventually(lambda: stack.kubectl(*phase) == "Succeeded", lambda: stack.kubectl("logs", "clients"), 120)
        requests = json.loads(stack.kubectl("logs", "clients"))
    finally:
        stack.kubectl("delete", "pod", "clients", "--grace-period=0", "--force")
        delete_written(stack)
    impact = service_clients.impact_seconds(requests, fault_time)
    longest = max(duration for client in ("new", "kept") for _, duration, _ in requests[client])
    print(f"{fault}, in a pod: {longest:.1f} s for one request; until the last affected request: {impact}")
    print(
        f"{fault}, through the balancer: {writer.longest_gap:.1f} s without an acknowledged write;"
        f" {len(writer.failed)} failed, {len(writer.acknowledged)} acknowledged"
    )
    timeouts = [
        problem for client in ("kept", "idle") for _, _, problem in requests[client] if problem in TIMEOUT_PROBLEMS
    ]
    assert timeouts == [], "a connection to the lost node was left to time out"
    assert any(problem for _, _, problem in requests["idle"]), "no connection led to the lost node"
    for start, duration, problem in requests["new"]:
        if problem:
            print(f"{problem} after {duration:.2f} s, for a request at {start - injected_time:+.2f} s")
            # A connection that the lost node has already accepted can only be reset.
            is_interrupted = start < injected_time and start + duration > fault_time
            assert is_interrupted and problem in CLOSED_PROBLEMS, "a new connection did not fail over"
