"""On three nodes, the checks run through the first changed node's own components, and stop the change there."""

import pytest

from tests.support.machines.clone import PRODUCTION
from tests.support.machines.configuring import edit, nodes, restarted_for, up_command, update
from tests.support.machines.stack import UP_SECONDS, eventually
from tests.support.machines.verifying import outcomes, read_json

pytestmark = pytest.mark.timeout(1800)


@pytest.fixture(scope="module")
def stack(bring_up):
    with bring_up(PRODUCTION) as stack:
        yield stack


def test_a_scheduler_that_would_only_be_a_standby_is_tested_as_the_leader(stack):
    try:
        failed = update(stack, fails=True, scheduler={"config": {"profiles": [{"schedulerName": "dense"}]}})
    finally:
        edit(stack, scheduler=None)
    assert "default-scheduler" in failed.output
    assert sorted(restarted_for(stack, node) for node in nodes(stack)) == [0, 0, 1]
    update(stack)
    assert not outcomes(stack)["failed"]


def test_a_roll_stops_at_the_first_node_if_applications_break_and_resumes_after_the_repair(stack):
    boots = stack.incarnations()
    edit(stack, etcd={"heartbeatMs": 100, "electionMs": 1100})
    process = stack.start(*up_command(stack))
    provisioner = ("deployment/kube-ha-local-path", "--namespace=kube-system")
    eventually(lambda: any("requesting a replacement" in stack.console(n) for n in nodes(stack)), stack.problems, 300)
    stack.kubectl("scale", *provisioner, "--replicas=0")
    output, _ = process.communicate(timeout=UP_SECONDS)
    assert process.returncode != 0
    assert "check `volume` failed" in " ".join(output.split())
    assert read_json(stack, "status")[0] == 3
    assert sum(stack.incarnations()[node] > boots[node] for node in nodes(stack)) == 1

    stack.kubectl("scale", *provisioner, "--replicas=1")
    assert read_json(stack, "status", "--wait", "--timeout=800")[0] == 0
    assert all(stack.incarnations()[node] > boots[node] for node in nodes(stack))
