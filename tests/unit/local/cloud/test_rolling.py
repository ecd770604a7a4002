"""Tests of the order of rolling worker updates."""

import pytest

from kube_ha.local.cloud.keeper import POWERING_OFF
from kube_ha.local.cloud.rolling import never_started, next_outdated
from kube_ha.local.cloud.view import MachineView
from tests.support.provider.views import machine

OLD = machine("worker-2", "old")


@pytest.mark.parametrize(
    ("machines", "expected"),
    [
        ([machine("master-1"), machine("worker-1"), OLD, machine("worker-3", "old")], "worker-2"),
        ([machine("master-1"), machine("worker-1"), machine("worker-3")], None),
        ([OLD, machine("worker-3", "old", ready=False)], "worker-3"),
        ([OLD, machine("worker-1", ready=False)], None),
        ([OLD, machine("worker-1", "old", phase=POWERING_OFF, ready=False)], None),
        ([OLD, machine("worker-1", "old", up=False, ready=False)], None),
        ([OLD, machine("master-1", "old")], None),
        ([OLD, machine("master-1", ready=False)], None),
    ],
    ids=[
        "the first that is old", "none is old", "unready worker first", "replacement not ready",
        "worker shutting down", "worker booting", "the control plane is old", "the control plane is unhealthy",
    ],
)  # fmt: skip
def test_next_outdated_selects_a_worker_only_when_safe(machines: list[MachineView], expected: str | None) -> None:
    assert next_outdated(machines) == expected


def test_worker_added_by_the_user_is_not_replaced() -> None:
    assert next_outdated([OLD.model_copy(update={"rolling": False})]) is None


def test_machine_that_never_reports_is_replaced_and_sooner_after_a_revert() -> None:
    silent = {"ready": False, "phase": "running"}
    masters = [machine("master-1", **silent), machine("master-2", "old", **silent), machine("master-3", ready=False)]
    worker = machine("worker-1", **silent)
    assert never_started([*masters, worker], 200) == ["master-2"]
    assert never_started([*masters, worker], 700) == ["master-1", "master-2"]
    assert never_started([machine("master-1"), worker, machine("worker-2", **silent, cuts=("drop",))], 700) == [
        "worker-1"
    ]
