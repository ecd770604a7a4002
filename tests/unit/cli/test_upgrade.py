"""`make upgrade`: which versions there are, when it refuses, and how it goes on and back with machine after machine."""

import time
from contextlib import contextmanager
from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.cli import upgrade, upgrade_rollout, upgrade_state
from kube_ha.cli.engine import EngineError
from kube_ha.cli.finding import problem
from kube_ha.cli.refused import RefusedError
from kube_ha.settings import kubernetes_version as versions
from tests.support.cli.upgraded import NEWEST, OLDER, WORKER, Managed, Stack, no_machines, node

__all__ = ["no_machines"]
pytestmark = pytest.mark.usefixtures("no_machines")


def run(stack: Any, to: str = "") -> int:
    return upgrade.upgrade(stack, to)


@pytest.mark.parametrize("cloud", ["aws", "local"])
def test_up_and_back_every_machine_and_no_kubelet_newer_than_an_api_server(cloud: str) -> None:
    stack = Stack(OLDER, cloud=cloud)
    for target in (NEWEST, OLDER):
        assert run(stack, target) == 0
        assert stack.seen[-1] == ({f"v{target}"}, {f"v{target}"})
        if cloud == "aws" or target == OLDER:
            assert all(max(kubelet) <= min(servers) for servers, kubelet in stack.seen)


def test_without_a_version_it_says_what_runs_and_what_there_is(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(Stack(OLDER)) == 0
    said = capsys.readouterr().err
    assert f"stack s runs Kubernetes {OLDER} (control plane nodes: 3, workers: 1). It can go to" in said
    assert f"make upgrade STACK=s TO={NEWEST}" in said
    assert f"TO={OLDER}" not in said


def test_a_machine_that_does_not_come_back_holds_it_and_both_ways_are_named(capsys: pytest.CaptureFixture[str]) -> None:
    stack = Stack(OLDER)
    stack.stuck = "master-2"
    with pytest.raises(EngineError) as held:
        run(stack, NEWEST)
    assert f"left: master-2 ({OLDER})" in str(held.value)
    assert f"TO={NEWEST}; to go back: make upgrade STACK=s TO={OLDER}" in str(held.value)
    # Whoever looks later is told the same, and a third version has to wait.
    capsys.readouterr()
    run(stack)
    assert f"an upgrade to {NEWEST} is under way. through: master-1 ({NEWEST})" in capsys.readouterr().err
    stack.stuck = ""
    assert run(stack, OLDER) == 0
    assert stack.seen[-1] == ({f"v{OLDER}"}, {f"v{OLDER}"})


def test_an_interrupted_one_goes_on_without_new_checks(monkeypatch: pytest.MonkeyPatch) -> None:
    stack = Stack(OLDER)
    stack.read("config", "set", "kube-ha:kubernetesVersion", NEWEST)
    stack.up()
    monkeypatch.setattr(upgrade, "check_self_managed", lambda *_: pytest.fail("checked"))
    assert run(stack, NEWEST) == 0
    assert stack.seen[-1] == ({f"v{NEWEST}"}, {f"v{NEWEST}"})


@pytest.mark.parametrize(("start", "target"), [(OLDER, NEWEST), (NEWEST, OLDER)])
def test_an_interrupted_one_lets_those_that_go_first_finish(start: str, target: str) -> None:
    """In a cloud the groups of control plane nodes and of workers do not wait for each other."""
    stack = Stack(start)
    stack.read("config", "set", "kube-ha:kubernetesVersion", target)
    stack.up()
    stack.stuck = "master-2" if target == NEWEST else WORKER
    with pytest.raises(EngineError, match=f"left: {stack.stuck}"):
        run(stack, target)
    assert (stack.declaration, stack.before["workersVersion"]) == (NEWEST, OLDER)
    stack.stuck = ""
    assert run(stack, target) == 0
    assert stack.seen[-1] == ({f"v{target}"}, {f"v{target}"})


@pytest.mark.parametrize(("start", "target", "late"), [(OLDER, NEWEST, "master-3"), (NEWEST, OLDER, WORKER)])
def test_a_second_make_up_is_refused_until_the_first_ones_machines_are_through(
    start: str, target: str, late: str
) -> None:
    stack: Any = Stack(start)
    stack.read("config", "set", "kube-ha:kubernetesVersion", target)
    upgrade_state.require_first_step_done(stack)
    stack.up()
    with pytest.raises(RefusedError, match=f"{late}.* make upgrade STACK=s TO={target}"):
        upgrade_state.require_first_step_done(stack)
    stack.config["kubernetesVersion"] = start
    stack.nodes = {name: node(name, start) for name in stack.nodes}
    upgrade_state.require_first_step_done(stack)  # the way back is open
    stack.config["kubernetesVersion"] = target
    for _ in stack.nodes:
        stack.get("nodes")
    upgrade_state.require_first_step_done(stack)


def test_a_control_plane_node_whose_node_is_gone_is_not_through(monkeypatch: pytest.MonkeyPatch) -> None:
    """A cloud's controller manager deletes the Node of a machine that has ended."""
    stack = Stack(OLDER)
    answer = stack.get

    def without_the_last(what: str) -> dict[str, Any]:
        found = answer(what)["items"]
        return {"items": [one for one in found if one != node("master-3", NEWEST)]}

    monkeypatch.setattr(stack, "get", without_the_last)
    with pytest.raises(EngineError, match=r"left: control plane nodes \(1 missing\)"):
        run(stack, NEWEST)
    assert stack.before["workersVersion"] == OLDER


def test_the_way_in_may_be_closed_when_the_wait_begins(monkeypatch: pytest.MonkeyPatch) -> None:
    refusals = ["stack s has no running machine", "Session Manager has a connection to none of i-1"]

    @contextmanager
    def administrator(engine: Stack) -> Any:
        if refusals and engine.declaration == NEWEST:
            raise RefusedError(refusals.pop())
        yield engine

    monkeypatch.setattr(upgrade_rollout, "admin_kubectl", administrator)
    # As `up` ends when its look at the Nodes falls into a replacement.
    monkeypatch.setattr(upgrade_rollout, "up", lambda engine: engine.up() + 1)
    assert run(Stack(OLDER), NEWEST) == 0


def test_workers_that_come_and_never_serve_are_no_progress(monkeypatch: pytest.MonkeyPatch) -> None:
    """Their group ends each after ten minutes, and tries another."""
    stack = Stack(OLDER)
    stack.stuck = WORKER
    answer = stack.get

    def with_another(what: str) -> dict[str, Any]:
        assert time.monotonic() < 3 * upgrade_rollout.STALL_SECONDS, "it waits for ever"
        another = node(WORKER, NEWEST, ready=False)
        another["metadata"]["name"] = f"i-{time.monotonic() // 600:.0f}"
        return {"items": [*answer(what)["items"], *([another] if stack.before.get("workersVersion") == NEWEST else [])]}

    monkeypatch.setattr(stack, "get", with_another)
    with pytest.raises(EngineError, match="to go back"):
        run(stack, NEWEST)


@pytest.mark.parametrize("failure", [EngineError, RefusedError])
def test_the_way_back_from_one_that_never_began_restores_the_file(
    failure: type[Exception], monkeypatch: pytest.MonkeyPatch
) -> None:
    stack = Stack(OLDER)
    monkeypatch.setattr(upgrade_rollout, "up", Mock(side_effect=failure("stack s was not changed")))
    with pytest.raises(EngineError, match=f"to go back: make upgrade STACK=s TO={OLDER}"):
        run(stack, NEWEST)
    assert run(stack, OLDER) == 0
    assert stack.config["kubernetesVersion"] == OLDER, "else the next `make up` upgrades, without checks"


def test_workers_in_no_group_are_named_at_the_end(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    stack, own = Stack(OLDER), node("own", OLDER)
    own["metadata"]["labels"] = {}
    answer = stack.get
    monkeypatch.setattr(stack, "get", lambda what: {"items": [*answer(what)["items"], own]})
    assert run(stack, NEWEST) == 0
    assert f"yours to replace (make worker): own ({OLDER})" in capsys.readouterr().err


def test_an_only_control_plane_node_that_does_not_start_goes_back(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its API answers nobody; the state tells what there was."""
    stack = Stack(OLDER, cloud="local")
    stack.config["kubernetesVersion"] = stack.declaration = NEWEST
    answer = stack.get
    refuse = Mock(side_effect=RefusedError("connection refused"))
    monkeypatch.setattr(stack, "get", refuse)
    up = stack.up

    def serve() -> int:
        monkeypatch.setattr(stack, "get", answer)
        return up()

    monkeypatch.setattr(stack, "up", serve)
    assert run(stack, OLDER) == 0
    assert stack.seen[-1] == ({f"v{OLDER}"}, {f"v{OLDER}"})
    stack.declaration = OLDER
    monkeypatch.setattr(stack, "get", refuse)
    with pytest.raises(RefusedError, match="connection refused"):
        run(stack, NEWEST)


def test_a_problem_leaves_the_stack_as_it_is(monkeypatch: pytest.MonkeyPatch) -> None:
    stack: Any = Stack(OLDER)
    found = [problem("PodDisruptionBudget shop/web lets no pod go")]
    monkeypatch.setattr(upgrade, "check_self_managed", lambda *_: upgrade.report_findings(stack, found, OLDER, NEWEST))
    with pytest.raises(RefusedError, match=f"^stack s stays with {OLDER}"):
        run(stack, NEWEST)
    assert "kubernetesVersion" not in stack.config


@pytest.mark.parametrize("to", ["1.5.0", "latest", "1.37.2; reboot"])
def test_what_is_no_version_of_the_table_is_refused_with_those_that_are(to: str) -> None:
    with pytest.raises(RefusedError) as refused:
        run(Stack(OLDER), to)
    assert str(refused.value).startswith(f"TO={to}: ")
    assert NEWEST in str(refused.value)


def test_a_version_that_runs_already_changes_nothing(capsys: pytest.CaptureFixture[str]) -> None:
    stack = Stack(OLDER)
    assert run(stack, OLDER) == 0
    assert f"runs Kubernetes {OLDER} already" in capsys.readouterr().err
    assert "kubernetesVersion" not in stack.config


def test_a_managed_control_plane_goes_to_the_next_minor_version_alone(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    stack: Any = Managed()
    found = [problem("webhook guard refuses requests")]
    monkeypatch.setattr(upgrade, "up", lambda engine: engine.up())
    monkeypatch.setattr("kube_ha.cli.upgrade_checks.check_cluster", lambda *_, **__: found)
    assert run(stack) == 0
    assert "runs Kubernetes 1.35; the next one: make upgrade STACK=s TO=1.36" in capsys.readouterr().err
    for to, why in {
        "1.37": "take 1.36 first",
        "1.34": "A managed control plane does not go back: stay with 1.35",
        "1.36.4": "TO=1.36.4: ",
        "1.36": "stack s stays with 1.35",
    }.items():
        with pytest.raises(RefusedError, match=why):
            run(stack, to)
    assert "kubernetesVersion" not in stack.config
    found.clear()
    assert run(stack, "1.36") == 0
    assert stack.declaration == "1.36"


def test_the_program_does_not_repeat_the_checks_of_make_upgrade() -> None:
    stack = Stack(OLDER)
    run(stack, NEWEST)
    assert stack.env == {versions.CHECKS: "no"}
