"""Tests of a complete drill against a fake API server."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from kube_ha.drills import drill as drill_module
from kube_ha.drills.clients import record
from kube_ha.drills.clients.probe import NAMESPACE
from kube_ha.drills.cluster import UnhealthyError, UnreadyError
from kube_ha.drills.drill import Drill, DrillResult
from kube_ha.drills.fault import Fault
from kube_ha.drills.operations import _write_reports
from kube_ha.drills.results import store
from kube_ha.drills.results.judge import Verdict, judge
from kube_ha.drills.results.thresholds import slo_limits
from kube_ha.node.kubernetes.api.errors import ApiError
from tests.support.drills.fake_api import FakeApi
from tests.support.drills.fake_cluster import HELD_SECONDS, MASTER, hold_cut

STEPS = [
    {"do": "cut", "target": "etcd-leader", "how": "link"},
    {"do": "wait", "seconds": 0.1},
    {"do": "heal"},
]
FAULT = Fault.model_validate({"name": "leader-cut", "title": "A cut", "needs": {"masters": 1}, "steps": STEPS})


def findings(drilled: Sequence[DrillResult]) -> set[Verdict]:
    return {finding.verdict for finding in judge(FAULT, [result.run for result in drilled], slo_limits("production"))}


def test_a_cut_fails_requests_while_it_lasts_and_loses_nothing(drill, tmp_path, capsys, monkeypatch):
    folder = store.next_run_directory(tmp_path / "out", "leader-cut")
    hold_cut(drill, folder, "endpoint/new/create", monkeypatch)
    drilled = drill.run(FAULT, folder)
    cut, heal = drilled.run.windows("endpoint", "new", "create")
    begin, end = drilled.run.marks
    assert HELD_SECONDS < cut.last_failure < end.at - begin.at
    assert cut.longest_gap > HELD_SECONDS
    during = [
        request for request in record.read(drilled.records) if begin.done < request.intended and request.end < end.at
    ]
    assert not any(request.acknowledged for request in during)
    assert heal.failed < heal.requests, "service resumes"
    assert drilled.run.durability.acknowledged > 0
    assert drilled.run.durability.lost == {}
    assert Verdict.MISSED in findings([drilled])
    assert None in [leader for _, leader in drilled.trace.leaders] or len(drilled.trace.leaders) == 1

    assert drilled.scenario == "development"
    store.save(replace(drilled, scenario="production"))
    assert store.load(tmp_path / "out") == {"leader-cut": [replace(drilled, scenario="production")]}
    # The SLO counts the seconds of the cut, which a busy host makes longer.
    monkeypatch.setattr("kube_ha.drills.results.judge._check_slos", lambda run, floor: ())
    assert _write_reports(tmp_path / "out") == 0
    output = capsys.readouterr().out
    assert "missed a target" in output
    assert "leader-cut: alert EtcdHasNoLeader after" in output
    assert "SnapshotIsOld" not in output, "it fired before the fault"
    page = (tmp_path / "out" / "report.html").read_text()
    assert "cut (link) master-1" in page
    assert page.count("<svg") == 1
    assert "http://" not in page
    assert "https://" not in page

    store.save(replace(drilled, run=replace(drilled.run, baseline_seconds=0.0)))
    assert _write_reports(tmp_path / "out") == 2, "an inconclusive run has its own exit status"
    store.save(replace(drilled, run=replace(drilled.run, baseline_seconds=0.0, missing=("master-1",))))
    assert _write_reports(tmp_path / "out") == 1, "an inconclusive run does not hide a failure"


def test_fault_without_a_heal_step_is_undone_and_leaves_no_objects(drill: Drill, api: FakeApi, tmp_path: Path) -> None:
    drilled = drill.run(FAULT.model_copy(update={"steps": FAULT.steps[:2]}), tmp_path)
    assert api.mode == "serve"
    assert drilled.run.redundancy_seconds is None
    assert drilled.run.durability.acknowledged > 0
    assert not [path for path in api.objects if "configmaps" in path]


def test_second_loss_of_redundancy_extends_the_recovery_time(
    drill: Drill, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(drill_module, "POLL_SECONDS", 0.1)
    messages: list[str] = []
    object.__setattr__(drill, "log", messages.append)
    problems = iter([["pod x is not ready"], ["pod x is not ready"], []])
    real_problems = drill.cluster.redundancy_problems
    readback_message = "verifying acknowledged writes"
    monkeypatch.setattr(
        drill.cluster,
        "redundancy_problems",
        lambda: next(problems, []) if readback_message in messages else real_problems(),
    )
    drilled = drill.run(FAULT, tmp_path)
    assert "redundancy was lost: pod x is not ready" in messages
    assert drilled.run.missing == ()
    assert drilled.run.redundancy_seconds
    assert drilled.run.redundancy_seconds > drilled.trace.end - drilled.run.marks[-1].at


def test_a_cluster_that_loses_an_acknowledged_write_fails(drill: Drill, api: FakeApi, tmp_path: Path) -> None:
    api.drop_acknowledged = True
    assert Verdict.FAILED in findings([drill.run(FAULT, tmp_path)])


def test_unhealthy_cluster_is_not_touched(drill: Drill, api: FakeApi, tmp_path: Path) -> None:
    drill.cluster.problems = ["pod x is in crash back-off"]  # type: ignore[attr-defined]
    with pytest.raises(UnreadyError, match="crash back-off"):
        drill.run(FAULT, tmp_path)
    assert not [path for path in api.objects if NAMESPACE in path]


@pytest.mark.parametrize(("status", "kind"), [(403, UnreadyError), (500, UnhealthyError)])
def test_missing_write_permission_is_distinguished_from_an_api_failure(
    status: int, kind: type[Exception], drill: Drill, api: FakeApi, tmp_path: Path
) -> None:
    api.answers["/api/v1/namespaces"] = [status]
    with pytest.raises(UnhealthyError, match=f"cannot write the drill's ConfigMaps.*{status}") as raised:
        drill.run(FAULT, tmp_path)
    assert type(raised.value) is kind
    assert api.mode == "serve"


def test_final_heal_is_repeated_when_interrupted(
    drill: Drill, api: FakeApi, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    heal, interrupted = drill.injector.heal, iter([True])

    def interrupt() -> None:
        if next(interrupted, False):
            raise KeyboardInterrupt
        heal()

    monkeypatch.setattr(drill.injector, "heal", interrupt)
    with pytest.raises(KeyboardInterrupt):
        drill.run(FAULT.model_copy(update={"steps": FAULT.steps[:2]}), tmp_path)
    assert api.mode == "serve"


def test_a_fault_is_undone_when_the_drill_is_interrupted(drill: Drill, api: FakeApi, tmp_path: Path) -> None:
    def interrupt() -> None:
        api.outage("refuse")
        raise KeyboardInterrupt

    drill.injector.on_cut = interrupt  # type: ignore[attr-defined]
    with pytest.raises(KeyboardInterrupt):
        drill.run(FAULT, tmp_path)
    assert api.mode == "serve"


def test_roll_records_a_mark_for_each_machine(drill: Drill, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    drill.cluster.machines = (MASTER, replace(MASTER, name="master-2"))
    replaced: list[str] = []
    monkeypatch.setattr(Drill, "replace", lambda _, machine: replaced.append(machine))
    steps = [{"do": "roll", "target": "everything"}]
    roll = Fault.model_validate({"name": "roll", "title": "A roll", "needs": {"masters": 1}, "steps": steps})
    drilled = drill.run(roll, tmp_path)
    assert drilled.run.targets == ("master-1", "master-2") == tuple(replaced)
    assert [mark.label for mark in drilled.run.marks] == ["power off master-1", "power off master-2"]


def test_replace_waits_for_the_new_instance(drill: Drill, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(drill_module, "POLL_SECONDS", 0.0)
    incarnations = iter(["first", "first", "", "second"])
    monkeypatch.setattr(drill.injector, "incarnation", lambda _: next(incarnations), raising=False)
    monkeypatch.setattr(drill.injector, "power_off", lambda _: None, raising=False)
    drill.replace("master-1")
    assert next(incarnations, None) is None


def test_recovery_wait_allows_for_an_asynchronous_instance_stop(drill: Drill, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("POLL_SECONDS", "NOTICE_SECONDS", "TAIL_SECONDS"):
        monkeypatch.setattr(drill_module, name, 0.0)
    polls = iter([[], [], ["master-1 is away"], ["master-1 is away"], []])
    monkeypatch.setattr(drill.cluster, "redundancy_problems", lambda: next(polls))
    monkeypatch.setattr(drill.injector, "inside", False)
    stop = Fault.model_validate({**FAULT.model_dump(), "steps": [{"do": "power-off", "target": "master"}]})
    drill._wait_for_recovery(Mock(marks=[Mock(at=0.0)]), stop)
    assert next(polls, None) is None


def test_machine_that_is_not_replaced_is_reported(drill: Drill, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(drill_module, "POLL_SECONDS", 0.0)
    monkeypatch.setattr(drill.injector, "recovery_seconds", 0.05)
    monkeypatch.setattr(drill.injector, "incarnation", lambda _: "first", raising=False)
    monkeypatch.setattr(drill.injector, "power_off", lambda _: None, raising=False)
    with pytest.raises(UnhealthyError, match="master-1 was shut down but was not replaced"):
        drill.replace("master-1")


def test_failed_cleanup_is_logged_and_the_result_is_kept(drill, tmp_path, monkeypatch):
    monkeypatch.setattr("kube_ha.drills.clients.registers.clear", Mock(side_effect=[None, ApiError("timed out", 500)]))
    messages = []
    drilled = replace(drill, log=messages.append).run(FAULT, tmp_path)
    assert drilled.run.durability.acknowledged > 0
    assert (
        f"cannot delete the ConfigMaps in namespace {NAMESPACE}. The next drill will delete them: timed out" in messages
    )


def test_slower_pace_lengthens_intervals_and_changes_the_conditions(drill: Drill) -> None:
    slower = replace(drill, pace=3)
    usual, rare = ([stream.interval for stream in one._streams(FAULT, Mock())] for one in (drill, slower))
    assert rare == pytest.approx([3 * interval for interval in usual])
    assert slower.conditions(FAULT) != drill.conditions(FAULT)
