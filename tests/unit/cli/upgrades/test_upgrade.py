"""Tests of `kube-ha upgrade`: version selection, refusals, resuming and rollback."""

import time
from contextlib import contextmanager
from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.cli.base.engine import EngineError
from kube_ha.cli.upgrades import upgrade, upgrade_rollout
from kube_ha.compat.engine_operations import up_steps
from kube_ha.node.verify.results import Check, Outcome, Result, failed
from kube_ha.operations.base.finding import problem
from kube_ha.operations.base.refused import RefusedError
from kube_ha.settings.versions import kubernetes_version as versions
from tests.support.cli.upgrade_stacks import NEWEST, OLDER, WORKER, FakeManagedStack, FakeStack, no_machines, node

__all__ = ["no_machines"]
pytestmark = pytest.mark.usefixtures("no_machines")


def run(stack: Any, to: str = "") -> int:
    return upgrade.upgrade(stack, to)


@pytest.mark.parametrize("cloud", ["aws", "local"])
def test_upgrade_and_rollback_keep_kubelets_no_newer_than_api_servers(cloud: str) -> None:
    stack = FakeStack(OLDER, cloud=cloud)
    for target in (NEWEST, OLDER):
        assert run(stack, target) == 0
        assert stack.seen[-1] == ({f"v{target}"}, {f"v{target}"})
        if cloud == "aws" or target == OLDER:
            assert all(max(kubelet) <= min(servers) for servers, kubelet in stack.seen)


def test_the_workers_keep_their_version_if_the_new_control_plane_breaks_applications(monkeypatch) -> None:
    runs = iter([[Result(Check.DNS, "master-1", Outcome.PASSED)], [failed(Check.DNS, "master-1", "no answer")]])
    monkeypatch.setattr(upgrade_rollout, "application_results", lambda _: next(runs))
    stack = FakeStack(OLDER, cloud="aws")
    with pytest.raises(EngineError, match=r"(?s)check `dns` failed on master-1.*To roll back"):
        run(stack, NEWEST)
    assert stack.seen[-1] == ({f"v{NEWEST}"}, {f"v{OLDER}"})


def test_without_a_target_current_and_available_versions_are_printed(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(FakeStack(OLDER)) == 0
    stderr = capsys.readouterr().err
    assert f"stack s runs Kubernetes {OLDER} (control plane nodes: 3, workers: 1). Available versions:" in stderr
    assert f"kube-ha upgrade --stack s --to {NEWEST}" in stderr
    assert f"--to {OLDER}" not in stderr


def test_stuck_machine_stops_the_upgrade_with_resume_and_rollback_hints(capsys: pytest.CaptureFixture[str]) -> None:
    stack = FakeStack(OLDER)
    stack.stuck = "master-2"
    with pytest.raises(EngineError) as raised:
        run(stack, NEWEST)
    assert f"remaining: master-2 ({OLDER})" in str(raised.value)
    assert f"--to {NEWEST}`. To roll back, run `kube-ha upgrade --stack s --to {OLDER}`" in str(raised.value)
    # A later run without a target reports the same progress.
    capsys.readouterr()
    run(stack)
    assert f"an upgrade to {NEWEST} is in progress (done: master-1 ({NEWEST})" in capsys.readouterr().err
    stack.stuck = ""
    assert run(stack, OLDER) == 0
    assert stack.seen[-1] == ({f"v{OLDER}"}, {f"v{OLDER}"})


def test_interrupted_upgrade_resumes_without_new_checks(monkeypatch: pytest.MonkeyPatch) -> None:
    stack = FakeStack(OLDER)
    stack.read("config", "set", "kube-ha:kubernetesVersion", NEWEST)
    stack.up()
    monkeypatch.setattr(upgrade, "check_self_managed", lambda *_: pytest.fail("checked"))
    assert run(stack, NEWEST) == 0
    assert stack.seen[-1] == ({f"v{NEWEST}"}, {f"v{NEWEST}"})


@pytest.mark.parametrize(("start", "target"), [(OLDER, NEWEST), (NEWEST, OLDER)])
def test_resumed_upgrade_completes_the_first_step_before_the_second(start: str, target: str) -> None:
    """In a cloud, the control plane groups and the worker groups do not wait for each other."""
    stack = FakeStack(start)
    stack.read("config", "set", "kube-ha:kubernetesVersion", target)
    stack.up()
    stack.stuck = "master-2" if target == NEWEST else WORKER
    with pytest.raises(EngineError, match=f"remaining: {stack.stuck}"):
        run(stack, target)
    assert (stack.declaration, stack.before["workersVersion"]) == (NEWEST, OLDER)
    stack.stuck = ""
    assert run(stack, target) == 0
    assert stack.seen[-1] == ({f"v{target}"}, {f"v{target}"})


@pytest.mark.parametrize(("start", "target", "late"), [(OLDER, NEWEST, "master-3"), (NEWEST, OLDER, WORKER)])
def test_second_up_is_refused_until_the_first_step_is_done(start: str, target: str, late: str) -> None:
    stack: Any = FakeStack(start)
    stack.read("config", "set", "kube-ha:kubernetesVersion", target)
    up_steps.require_first_step_done(stack)
    stack.up()
    with pytest.raises(RefusedError, match=f"{late}.* `kube-ha upgrade --stack s --to {target}`"):
        up_steps.require_first_step_done(stack)
    stack.config["kubernetesVersion"] = start
    stack.nodes = {name: node(name, start) for name in stack.nodes}
    up_steps.require_first_step_done(stack)  # a rollback is allowed
    stack.config["kubernetesVersion"] = target
    for _ in stack.nodes:
        stack.get("nodes")
    up_steps.require_first_step_done(stack)


def test_missing_control_plane_node_does_not_count_as_upgraded(monkeypatch: pytest.MonkeyPatch) -> None:
    """The cloud controller manager deletes the Node of a terminated machine."""
    stack = FakeStack(OLDER)
    real_get = stack.get

    def without_the_last(kind: str) -> dict[str, Any]:
        items = real_get(kind)["items"]
        return {"items": [item for item in items if item != node("master-3", NEWEST)]}

    monkeypatch.setattr(stack, "get", without_the_last)
    with pytest.raises(EngineError, match=r"remaining: control plane nodes \(1 missing\)"):
        run(stack, NEWEST)
    assert stack.before["workersVersion"] == OLDER


def test_wait_retries_when_api_access_fails_at_first(monkeypatch: pytest.MonkeyPatch) -> None:
    refusals = ["stack s has no running machine", "none of these instances is online in Session Manager: i-1"]

    @contextmanager
    def admin_kubectl(engine: FakeStack) -> Any:
        if refusals and engine.declaration == NEWEST:
            raise RefusedError(refusals.pop())
        yield engine

    monkeypatch.setattr(upgrade_rollout, "admin_kubectl", admin_kubectl)
    # `up` returns 1 when it lists the Nodes during a replacement.
    monkeypatch.setattr(upgrade_rollout, "up", lambda engine: engine.up() + 1)
    assert run(FakeStack(OLDER), NEWEST) == 0


def test_new_workers_that_never_become_ready_are_not_progress(monkeypatch: pytest.MonkeyPatch) -> None:
    """The group replaces each unready worker after ten minutes."""
    stack = FakeStack(OLDER)
    stack.stuck = WORKER
    real_get = stack.get

    def with_another(kind: str) -> dict[str, Any]:
        assert time.monotonic() < 3 * upgrade_rollout.STALL_SECONDS, "the wait never times out"
        another = node(WORKER, NEWEST, ready=False)
        another["metadata"]["name"] = f"i-{time.monotonic() // 600:.0f}"
        return {
            "items": [*real_get(kind)["items"], *([another] if stack.before.get("workersVersion") == NEWEST else [])]
        }

    monkeypatch.setattr(stack, "get", with_another)
    with pytest.raises(EngineError, match="To roll back"):
        run(stack, NEWEST)


@pytest.mark.parametrize("failure", [EngineError, RefusedError])
def test_rollback_of_an_unstarted_upgrade_restores_the_stack_file(
    failure: type[Exception], monkeypatch: pytest.MonkeyPatch
) -> None:
    stack = FakeStack(OLDER)
    monkeypatch.setattr(upgrade_rollout, "up", Mock(side_effect=failure("stack s was not changed")))
    with pytest.raises(EngineError, match=f"To roll back, run `kube-ha upgrade --stack s --to {OLDER}`"):
        run(stack, NEWEST)
    assert run(stack, OLDER) == 0
    assert stack.config["kubernetesVersion"] == OLDER, "otherwise the next `up` would start the upgrade"


def test_ungrouped_workers_are_listed_at_the_end(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    stack, ungrouped = FakeStack(OLDER), node("own", OLDER)
    ungrouped["metadata"]["labels"] = {}
    real_get = stack.get
    monkeypatch.setattr(stack, "get", lambda kind: {"items": [*real_get(kind)["items"], ungrouped]})
    assert run(stack, NEWEST) == 0
    assert (
        f"not in a worker group: own ({OLDER}). Replace them yourself with `kube-ha worker`" in capsys.readouterr().err
    )


def test_rollback_works_when_the_only_control_plane_node_is_down(monkeypatch: pytest.MonkeyPatch) -> None:
    """The API is unreachable, so the previous version comes from the state."""
    stack = FakeStack(OLDER, cloud="local")
    stack.config["kubernetesVersion"] = stack.declaration = NEWEST
    real_get = stack.get
    refuse = Mock(side_effect=RefusedError("connection refused"))
    monkeypatch.setattr(stack, "get", refuse)
    up = stack.up

    def serve() -> int:
        monkeypatch.setattr(stack, "get", real_get)
        return up()

    monkeypatch.setattr(stack, "up", serve)
    assert run(stack, OLDER) == 0
    assert stack.seen[-1] == ({f"v{OLDER}"}, {f"v{OLDER}"})
    stack.declaration = OLDER
    monkeypatch.setattr(stack, "get", refuse)
    with pytest.raises(RefusedError, match="connection refused"):
        run(stack, NEWEST)


def test_failed_check_leaves_the_stack_unchanged(monkeypatch: pytest.MonkeyPatch) -> None:
    stack: Any = FakeStack(OLDER)
    items = [problem("PodDisruptionBudget shop/web allows no evictions")]
    monkeypatch.setattr(upgrade, "check_self_managed", lambda *_: upgrade.report_findings(stack, items, OLDER, NEWEST))
    with pytest.raises(RefusedError, match=f"^stack s was not changed and still runs {OLDER}"):
        run(stack, NEWEST)
    assert "kubernetesVersion" not in stack.config


@pytest.mark.parametrize("to", ["1.5.0", "latest", f"{NEWEST}; reboot"])
def test_unknown_version_is_refused_with_the_supported_versions(to: str) -> None:
    with pytest.raises(RefusedError) as refused:
        run(FakeStack(OLDER), to)
    assert str(refused.value).startswith(f"--to {to}: ")
    assert NEWEST in str(refused.value)


def test_upgrade_to_the_current_version_changes_nothing(capsys: pytest.CaptureFixture[str]) -> None:
    stack = FakeStack(OLDER)
    assert run(stack, OLDER) == 0
    assert f"already runs Kubernetes {OLDER}" in capsys.readouterr().err
    assert "kubernetesVersion" not in stack.config


def test_managed_control_plane_upgrades_only_to_the_next_minor_version(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    stack: Any = FakeManagedStack()
    items = [problem("webhook guard refuses requests")]
    monkeypatch.setattr(upgrade, "up", lambda engine: engine.up())
    monkeypatch.setattr("kube_ha.operations.upgrades.upgrade_checks.check_cluster", lambda *_, **__: items)
    assert run(stack) == 0
    assert (
        "runs Kubernetes 1.35. To upgrade to the next version, run `kube-ha upgrade --stack s --to 1.36`"
        in capsys.readouterr().err
    )
    for to, expected in {
        "1.37": "upgrade to 1.36 first",
        "1.34": "already runs 1.35, and a managed control plane cannot be downgraded.*`--to 1.35`",
        "1.36.4": "--to 1.36.4: ",
        "1.36": "stack s was not changed and still runs 1.35",
    }.items():
        with pytest.raises(RefusedError, match=expected):
            run(stack, to)
    assert "kubernetesVersion" not in stack.config
    upgrade.check_managed(stack, "1.34", by_hand=True)  # The cloud may have passed the version in the stack file.
    items.clear()
    assert run(stack, "1.36") == 0
    assert stack.declaration == "1.36"


def test_program_does_not_repeat_the_upgrade_checks() -> None:
    stack = FakeStack(OLDER)
    run(stack, NEWEST)
    assert stack.env == {versions.CHECKS: "no"}
