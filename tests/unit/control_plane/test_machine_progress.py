"""The agents' reports decide when an update has finished or failed."""

import pytest

from kube_ha.control_plane import machine_progress
from kube_ha.control_plane.machine_progress import Deadline, Order, Progress, WantedGroup
from kube_ha.node.base import codes
from kube_ha.node.healing.group_report import GroupReport, GroupStatus
from kube_ha.node.healing.heartbeat import Heartbeat

MASTERS = WantedGroup("masters", "lt:2", machines=["master-1", "master-2"])
WORKERS = WantedGroup("general", "lt:2", minimum=2)


def beat(template="lt:2", **fields):
    return Heartbeat(
        **{"time": 0, "instance": "i", "ready": True, "phase": "ready", "message": "", **fields}, template=template
    )


def control_plane(second, **report):
    beats = {"master-1": beat(), **({"master-2": second} if second else {})}
    return machine_progress.of_control_plane(
        [MASTERS], beats, GroupReport(**{"time": 0, "groups": {}, **report}), has_balancer=True
    )


@pytest.mark.parametrize(
    ("second", "reason"),
    [
        (None, "no agent is reporting"),
        (beat("lt:1"), "waiting for its turn"),
        (beat(""), "waiting for its turn"),
        (beat(ready=False, phase="etcd", message="no\nquorum\x1b"), "etcd: no\\nquorum\\x1b"),
        (beat(warnings={codes.CHECKS_PENDING: "testing"}), "testing"),
    ],
)
def test_unfinished_machine_is_named_with_its_reason(second, reason):
    (line,) = control_plane(second).lines()
    assert line.startswith(f"master-2: {reason}")


def test_ready_machines_finish_the_update_once_the_load_balancer_answers():
    assert not control_plane(beat(warnings={"disk": "1 GiB free"})).pending
    assert list(control_plane(beat(), endpoint_error="timed out").pending) == ["load balancer"]


@pytest.mark.parametrize(("template", "failures"), [("lt:2", ["master-2: broken"]), ("lt:1", [])])
def test_only_a_failure_of_the_declared_template_fails_the_update(template, failures):
    assert control_plane(beat(template, warnings={codes.CHECKS_FAILED: "broken"})).failures == failures
    assert (
        control_plane(None, groups={"masters": GroupStatus(template=template, failure="broken")}).failures == failures
    )


@pytest.mark.parametrize(
    ("status", "is_finished"),
    [
        ({}, True),
        ({"reasons": {"i-3": "an autoscaler has just launched it"}}, True),
        ({"ready": 1}, False),
        ({"unfinished": 1}, False),
        ({"template": "lt:1"}, False),
        ({"types": ("t3.large",)}, False),
        ({"failure": "broken"}, False),
    ],
)
def test_workers_have_finished_when_enough_are_ready_and_none_is_outdated(status, is_finished):
    groups = {
        "general": GroupStatus(**{"template": "lt:2", "ready": 2, **status}),
        "removed": GroupStatus(template="", failure="x"),
    }
    assert (not machine_progress.of_workers([WORKERS], GroupReport(time=0, groups=groups)).pending) is is_finished


def test_wait_has_no_limit_while_it_progresses_but_flapping_is_no_progress():
    deadline = Deadline(0, 1200)
    for now, remaining in ((0, 4), (1100, 3), (2200, 2), (2800, 3), (3300, 2)):
        assert not deadline.failure(Progress({"master-1": "booting"}, remaining), now)
    assert deadline.failure(Progress({"master-1": "booting"}, 2), 3500).endswith("20 minutes.\nmaster-1: booting")


def test_failure_ends_the_wait_only_after_the_repair_had_its_time():
    deadline, failing = Deadline(0, 1200), Progress({"master-1": "x"}, 1, ["master-1: broken"])
    assert not deadline.failure(failing, 600, may_be_repaired=True)
    assert not deadline.failure(failing, 700)
    assert deadline.failure(failing, 730) == "master-1: broken"


@pytest.mark.parametrize(
    ("target", "servers", "kubelets", "is_api_up", "expected"),
    [
        ("1.37.3", ["1.37.2"], ["1.37.2"], True, Order.TOGETHER),
        ("1.37.3", ["1.37.3", "1.36.8"], ["1.36.8"], False, Order.CONTROL_PLANE_FIRST),
        ("1.36.8", ["1.37.3"], ["1.36.8", "1.37.3"], True, Order.WORKERS_FIRST),
        ("1.36.8", ["1.37.3"], ["1.36.8"], True, Order.TOGETHER),
        ("1.36.8", ["1.37.3"], ["1.37.3"], False, Order.TOGETHER),
    ],
)
def test_no_kubelet_overtakes_an_api_server(target, servers, kubelets, is_api_up, expected):
    assert machine_progress.order(target, target, servers=servers, kubelets=kubelets, is_api_up=is_api_up) is expected


def test_workers_join_only_after_the_control_plane_has_rotated_its_cas():
    same = ["1.37.3"]
    order = machine_progress.order(*same, *same, servers=same, kubelets=same, is_api_up=True, rotates_cas=True)
    assert order is Order.CONTROL_PLANE_FIRST
