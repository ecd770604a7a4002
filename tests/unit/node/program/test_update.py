"""Which program an agent tries."""

import pytest

from kube_ha.node.base.machine import Role
from kube_ha.node.configuration import Configuration, Failure, Progress
from kube_ha.node.program.installed import Trial
from kube_ha.node.program.update import wanted_program

ORDER = Configuration(revision="2", program="new")
OPEN, DONE = Progress(), Progress(workers_done=True)
REJECTED = Progress(failure=Failure(revision="2", machine="master-2", message=""))


def trial(request, program="new", before="old"):
    return Trial(program, before, request, started_at=0, process=1)


@pytest.mark.parametrize(
    ("progress", "running", "last", "expected"),
    [
        pytest.param(OPEN, "old", None, "new", id="first attempt"),
        pytest.param(OPEN, "new", None, "", id="a new machine has it"),
        pytest.param(OPEN, "old", trial("2"), "", id="a failed trial is not repeated"),
        pytest.param(OPEN, "old", trial("1"), "new", id="another up tries again"),
        pytest.param(REJECTED, "old", None, "", id="no further machine tries"),
        pytest.param(REJECTED, "new", trial("2"), "old", id="an updated machine returns"),
        pytest.param(REJECTED, "new", trial("1"), "", id="a rejected setting keeps an earlier update"),
        pytest.param(REJECTED, "new", trial("", "old", "new"), "", id="a failed return is not repeated"),
        pytest.param(DONE, "newer", None, "", id="a newer release is not undone"),
    ],
)
def test_wanted_program(progress, running, last, expected):
    assert wanted_program(ORDER, progress, running, last, Role.MASTER) == expected


def test_a_load_balancer_may_update_after_the_workers():
    assert wanted_program(ORDER, DONE, "old", None, Role.BALANCER) == "new"
