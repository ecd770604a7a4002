"""A change of kube-ha's own code replaces no machine, and a bad one is undone. The tests run in order."""

import json
import re
from dataclasses import replace
from functools import partial

import pytest

from tests.support.machines import clone as clones
from tests.support.machines import own_code, pods
from tests.support.machines.configuring import processes, update
from tests.support.machines.stack import eventually
from tests.support.machines.steady_writer import PAUSE_SECONDS, writing

pytestmark = pytest.mark.timeout(1500)

WORKER = "worker-general-1"


@pytest.fixture(scope="module")
def stack(clone, bring_up):
    declaration = replace(clones.PRODUCTION, workers=1)
    clones.declare(clone, declaration)
    with bring_up(declaration) as running:
        overrides = json.dumps(pods.python(WORKER, "import time; time.sleep(3600)"))
        running.kubectl("run", "application", "--image=none", "--overrides", overrides)
        running.kubectl("wait", "--for=condition=Ready", "pod/application", "--timeout=120s")
        yield running


def shell(stack, machine, script):
    return stack.injector.run(machine, "sh", "-c", script, timeout=60)


def programs(stack):
    return {name: own_code.program_of(partial(shell, stack, name)) for name in stack.machines()}


def untouched(stack):
    """Return everything that an update must leave alone."""
    pod = stack.kubectl("get", "pod/application", "--output=jsonpath={..containerID} {..restartCount}")
    return stack.incarnations(), {name: processes(stack, name) for name in stack.machines()}, pod


def attempts(stack):
    """Return the number of trials that all agents have started."""
    logs = (stack.console(name) for name in stack.machines())
    return sum(len(set(re.findall(r"starting the program \w+ for revision (\S+)", log))) for log in logs)


def test_new_code_reaches_every_machine_in_place(stack):
    old, before = programs(stack), untouched(stack)
    own_code.change(stack.clone)
    with writing(stack, pause=PAUSE_SECONDS) as writer:
        result = update(stack)
    print(f"\nupdate: {result.seconds:.0f} s")
    new = programs(stack)
    assert None not in new.values()
    assert not set(new.values()) & set(old.values())
    assert len(set(new.values())) == 2
    assert {name: shell(stack, name, own_code.STALE_SERVICES) for name in new} == dict.fromkeys(new, "")
    assert untouched(stack) == before
    # A slow answer on a busy host is for `kube-ha bench` to judge.
    assert [error for error in writer.failed if "timed out" not in error] == []
    stack.pulumi("preview", "--expect-no-changes")


def test_an_agent_that_does_not_start_stops_at_the_first_node(stack):
    old, before, tried = programs(stack), untouched(stack), attempts(stack)
    with own_code.crashing(stack.clone, own_code.AGENT):
        assert "OSError: a bad build" in update(stack, fails=True).output
        assert attempts(stack) == tried + 1
        assert programs(stack) == old
        assert untouched(stack) == before

        # A machine that is lost meanwhile gets the bad program first.
        stack.injector.kill("balancer-2")
        eventually(lambda: stack.incarnations()["balancer-2"] > before[0]["balancer-2"], stack.machines, 180)
        stack.wait_for_redundancy()
        eventually(lambda: programs(stack) == old, lambda: programs(stack), 60)
    update(stack)
    assert programs(stack) == old


def test_a_worker_program_that_does_not_start_is_undone_everywhere(stack):
    old, before = programs(stack), untouched(stack)
    with own_code.crashing(stack.clone, own_code.WORKER):
        output = update(stack, fails=True).output
        assert f"{WORKER} rejected" in output
        assert "OSError: a bad build" in output
        eventually(lambda: programs(stack) == old, lambda: programs(stack), 300)
    update(stack)
    assert untouched(stack) == before


def test_code_that_breaks_applications_stops_at_the_first_node(stack):
    old, tried = programs(stack), attempts(stack)
    with own_code.broken(stack.clone, "network/cni.py", "ip daddr {METADATA} reject", "reject"):
        assert "the change breaks applications" in update(stack, fails=True).output
        assert attempts(stack) == tried + 1
        assert programs(stack) == old
    update(stack)
    stack.verify()
