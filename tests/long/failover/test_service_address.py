"""Clients in pods, which reach the API by its Service, hardly feel that a master is lost."""

import json
import time
from pathlib import Path

import pytest

from kube_ha.node.kubernetes.api_failover import PORT
from tests.support.machines import pods, service_clients
from tests.support.machines.stack import Stack, eventually
from tests.support.machines.steady_writer import Writer, collected

pytestmark = pytest.mark.timeout(900)

ADDRESS = "10.96.0.1"
BEFORE_SECONDS = 5
AFTER_SECONDS = 50
"""Longer than the 45 s after which a client gives up a silent connection by itself."""
SILENCES = ("TimeoutError", "silent")


@pytest.mark.parametrize("fault", ["cut", "kill"])
def test_clients_in_pods_go_on_with_the_other_masters(stack: Stack, fault: str) -> None:
    view = stack.view()
    lost, node = [machine for machine in view.members if machine.name != view.leader]
    program = Path(service_clients.__file__).read_text()
    seconds = BEFORE_SECONDS + AFTER_SECONDS
    pod = pods.python(node.name, program, ADDRESS, str(PORT), str(seconds))
    phase = ("get", "pod", "clients", "--output=jsonpath={.status.phase}")
    stack.kubectl("run", "clients", "--image=none", "--overrides", json.dumps(pod))
    try:
        eventually(lambda: stack.kubectl(*phase) == "Running", lambda: stack.kubectl("describe", "pod", "clients"), 60)
        with Writer(stack.kubeconfig) as writer:
            time.sleep(BEFORE_SECONDS)
            begun = time.time()
            if fault == "cut":
                stack.injector.cut(lost.zone, "silent")
            else:
                stack.injector.kill(lost.name)
            eventually(lambda: stack.kubectl(*phase) == "Succeeded", lambda: stack.kubectl("logs", "clients"), 120)
        said = json.loads(stack.kubectl("logs", "clients"))
    finally:
        stack.kubectl("delete", "pod", "clients", "--grace-period=0", "--force")
        collected(stack)
    felt = service_clients.felt(said, begun)
    longest = max(took for client in ("new", "kept") for _, took, _ in said[client])
    print(f"{fault}, in a pod: {longest:.1f} s for one request; until the last one that was harmed: {felt}")
    print(
        f"{fault}, through the balancer: {writer.longest_gap:.1f} s without an acknowledged write;"
        f" {len(writer.failed)} failed, {len(writer.acknowledged)} acknowledged"
    )
    silences = [problem for client in ("kept", "idle") for _, _, problem in said[client] if problem in SILENCES]
    assert silences == [], "connections to the lost node are ended, so no client waits for its own time limit"
    assert [problem for _, _, problem in said["new"] if problem] == [], "what was begun is made with another master"
