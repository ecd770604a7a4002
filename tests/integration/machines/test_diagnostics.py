"""Tests of the machine diagnostics that are attached to a failed test. No machines are booted."""

from pathlib import Path
from typing import Any

import pytest

from tests.support.machines import diagnostics

CONSOLE = """\
--- master-1, incarnation 1, i-0 ---
kube-ha status: not ready, etcd: in progress
[   12.000001] python3[80]: kube-ha status: not ready, etcd: in progress
[   12.100000] kubelet[90]: a line of somebody else
kube-ha etcd: membership row 4: start with the data (there is data of 1)
[   12.200001] python3[80]: kube-ha etcd: membership row 4: start with the data (there is data of 1)
[   13.000000] python3[80]: kube-ha status: ready, ready: all is well
kube-ha status: not ready, etcd: in progress
"""


def kubernetes_object(kind: str, name: str, *conditions: dict[str, str]) -> dict[str, Any]:
    return {"kind": kind, "metadata": {"name": name}, "status": {"conditions": conditions}}


def test_repeated_agent_events_are_listed_once_at_their_last_position() -> None:
    assert diagnostics.events(CONSOLE) == [
        "[   12.200001] python3[80]: kube-ha etcd: membership row 4: start with the data (there is data of 1)",
        "[   13.000000] python3[80]: kube-ha status: ready, ready: all is well",
        "kube-ha status: not ready, etcd: in progress",
    ]


def test_abnormal_node_conditions_and_unready_pods_are_listed() -> None:
    healthy = kubernetes_object(
        "Node", "well", {"type": "Ready", "status": "True"}, {"type": "DiskProblem", "status": "False"}
    )
    lost = kubernetes_object("Node", "lost", {"type": "Ready", "status": "Unknown", "reason": "NodeStatusUnknown"})
    unhealthy = kubernetes_object(
        "Node", "ill", {"type": "ControlPlaneProblem", "status": "True", "message": "kubelet: it hangs"}
    )
    pods = [
        kubernetes_object("Pod", f"ready-{ready}", {"type": "Ready", "status": ready}) for ready in ("True", "False")
    ]
    assert list(diagnostics.unhealthy_objects([healthy, lost, unhealthy, *pods])) == [
        "Node lost: Ready is Unknown: NodeStatusUnknown",
        "Node ill: ControlPlaneProblem is True: kubelet: it hangs",
        "Pod ready-False: Ready is False",
    ]


def test_report_states_that_there_are_no_machines(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("KUBE_HA_LOCAL_ROOT", str(tmp_path / "none"))
    assert diagnostics.collect(tmp_path) == "there are no machines\n"


def test_collection_is_stopped_after_the_timeout(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("KUBE_HA_LOCAL_ROOT", str(tmp_path / "none"))
    monkeypatch.setattr(diagnostics, "SECONDS", 0.01)
    assert diagnostics.collect(tmp_path) == "timed out after 0.01 s"
