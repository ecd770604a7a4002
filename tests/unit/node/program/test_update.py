"""Which program an agent tries, and when."""

from unittest.mock import Mock

import pytest

from kube_ha.node.base import size
from kube_ha.node.base.machine import Role
from kube_ha.node.configuration import Configuration, Failure, Progress
from kube_ha.node.healing import other_machines
from kube_ha.node.program.installed import Trial
from kube_ha.node.program.update import reason_to_wait, wanted_program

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


@pytest.mark.parametrize(
    ("role", "is_healthy", "is_outdated", "expected"),
    [
        (Role.MASTER, True, False, "master-2 is not ready"),
        (Role.MEMBER, True, False, "a control plane node goes first"),
        (Role.MASTER, True, True, "its replacement brings the new agent"),
        (Role.MEMBER, False, True, ""),
    ],
)
def test_only_a_healthy_machine_waits(role, is_healthy, is_outdated, expected, monkeypatch):
    monkeypatch.setattr(other_machines, "describe_blocking", lambda _: "master-2 is not ready")
    context = Mock(is_healthy=is_healthy, machine=Mock(role=role))
    context.cloud.instance().is_outdated = is_outdated
    assert reason_to_wait(context, OPEN) == expected


@pytest.mark.parametrize(("masters", "expected"), [("ab", "the control plane nodes go first"), ("abc", "")])
def test_a_load_balancer_does_not_delay_the_control_plane(masters, expected, monkeypatch):
    monkeypatch.setattr(other_machines, "describe_blocking", lambda _: "")
    monkeypatch.setattr(size, "read", lambda _: size.Size(masters=3))
    context = Mock(machine=Mock(role=Role.BALANCER))
    context.cloud.instance().is_outdated = False
    assert reason_to_wait(context, Progress(applied=dict.fromkeys(masters, Role.MASTER))) == expected
