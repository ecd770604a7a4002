"""The API survives the loss of any one machine or zone, and the cluster recovers automatically."""

import socket
import time

import pytest

from kube_ha.drills.fault import Cut, Fault, Heal, TargetSelector
from kube_ha.node.base.timeouts import API_PORT, shutdown_delay_seconds
from kube_ha.node.etcd.etcd import metrics_url
from kube_ha.node.etcd.health import responds_ok
from tests.support.machines.drilling import builtin_fault, drill, failover
from tests.support.machines.stack import Stack

pytestmark = pytest.mark.timeout(900)


@pytest.mark.parametrize("name", ["master-kill", "balancer-kill"])
def test_service_resumes_and_only_the_killed_machine_is_replaced(stack, tmp_path, name):
    before = {machine: view.incarnation for machine, view in stack.machines().items()}
    run = failover(stack, builtin_fault(name), tmp_path)
    after = {machine: view.incarnation for machine, view in stack.machines().items()}
    assert after == {machine: count + (machine in run.targets) for machine, count in before.items()}


def test_shutdown_keeps_serving_for_the_delay_and_stops_etcd_last(stack: Stack) -> None:
    name = stack.leader()
    address, start = stack.machines()[name].address, time.monotonic()
    stack.injector.power_off(name)
    while listens(address, API_PORT):
        # Both processes may stop between two checks. A stopped etcd refuses the connection at once.
        is_etcd_live = responds_ok(metrics_url(address, "/livez"), 5) or not listens(address, API_PORT)
        assert is_etcd_live, "etcd ended under an API server that serves"
        time.sleep(0.1)
    assert shutdown_delay_seconds("local") <= time.monotonic() - start


def listens(address: str, port: int) -> bool:
    try:
        socket.create_connection((address, port), timeout=5).close()
    except OSError:
        return False
    return True


def test_service_resumes_without_the_zone_of_the_balancer_and_the_leader(stack, tmp_path):
    stack.move_leader_to_balancer_zone()
    steps = (Cut(do="cut", target=TargetSelector.ZONE_OF_BALANCER, how="link"), Heal(do="heal"))
    drill(stack, Fault(name="zone-link", title="The zone of the balancer and the leader is cut", steps=steps), tmp_path)
