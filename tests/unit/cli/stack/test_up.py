"""Tests of the steps that `kube-ha up` adds to `pulumi up`."""

import subprocess
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from kube_ha.cli.access import kubeconfig
from kube_ha.cli.base.engine import EngineError
from kube_ha.cli.stack import up
from kube_ha.cli.stack.plan import Plan
from kube_ha.operations.base.refused import RefusedError
from tests.support.cli.engines import DeployedEngine, resource


def test_kubeconfig_is_replaced_by_a_file_with_mode_0600(tmp_path: Path) -> None:
    path = tmp_path / "kubeconfig-local"
    path.write_text("old")
    path.chmod(0o644)
    kubeconfig.write_private(path, "new")
    assert (path.read_text(), path.stat().st_mode & 0o777) == ("new", 0o600)
    assert list(tmp_path.iterdir()) == [path]


def test_next_steps_name_the_stack_unless_it_is_the_default() -> None:
    path = Path("/k")
    assert "kube-ha kill master-1 --stack local-critical" in up.next_steps("local-critical", path, local=True)
    assert "--stack" not in up.next_steps("local", path, local=True)
    assert "kube-ha kill" not in up.next_steps("prod-aws", path, local=False)


def test_next_steps_explain_not_ready_nodes_without_a_network_plugin() -> None:
    assert "docs/networking.md" in up.next_steps("local", Path("/k"), local=True, own_plugin=True)
    assert "NotReady" not in up.next_steps("local", Path("/k"), local=True)


PREPARATION_STEPS = (
    "require_private_passphrase",
    "check.require_usable_account",
    "interrupted.release_lock",
    "local_machines.require_machines_exist",
    "interrupted.clear_pending_creates",
    "interrupted.refresh_failed_resources",
    "key_generations.validate_rotation_step",
    "balancer.print_setup_reminder",
    "check_policies",
    "leftovers.sweep",
)


@pytest.fixture
def steps(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Replace the preparation steps of `up` with stubs, and return the list that records their order."""
    calls: list[str] = []
    for name in PREPARATION_STEPS:
        monkeypatch.setattr(f"kube_ha.cli.stack.up.{name}", lambda engine, name=name: calls.append(name) or Plan())
    monkeypatch.setattr(up, "review_plan", lambda *_, **__: calls.append("review_plan"))
    return calls


class FailingEngine(DeployedEngine):
    """Fake engine whose `up` raises an error, which ends the test."""

    def select(self) -> None:
        self.commands.append("select")

    def run(self, *arguments: str) -> None:
        raise EngineError(arguments[0])


def test_up_runs_all_checks_before_it_creates_anything(steps: list[str]) -> None:
    engine = FailingEngine()
    engine.commands = steps
    with pytest.raises(EngineError, match="up"):
        up.up(engine)
    # Selecting a stack creates it with the current passphrase, so the passphrase check comes first.
    assert steps == [*PREPARATION_STEPS[:3], "select", *PREPARATION_STEPS[3:-1], "review_plan", *PREPARATION_STEPS[-1:]]


@pytest.mark.parametrize(
    "refusing",
    [
        "require_private_passphrase",
        "check.require_usable_account",
        "local_machines.require_machines_exist",
        "key_generations.validate_rotation_step",
        "check_policies",
        "review_plan",
    ],
)
def test_failed_check_stops_up(refusing: str, steps: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(f"kube_ha.cli.stack.up.{refusing}", Mock(side_effect=RefusedError(refusing)))
    with pytest.raises(RefusedError, match=refusing):
        up.up(FailingEngine())


@pytest.mark.parametrize(
    ("stack", "backend", "warns"),
    [
        ("prod-aws", "file:///project/.state", True),
        ("prod-aws", "s3://team", False),
        ("local", "file:///p/.state", False),
    ],
)
def test_new_cloud_stack_in_the_checkout_gets_a_warning(stack, backend, warns, steps, capsys) -> None:
    engine = FailingEngine()
    engine.stack, engine.env = stack, {"PULUMI_BACKEND_URL": backend}
    with pytest.raises(EngineError, match="up"):
        up.up(engine)
    assert ("only in .state/ on this computer" in " ".join(capsys.readouterr().err.split())) is warns


class PreviewEngine(DeployedEngine):
    """Fake engine whose preview exits with the given status."""

    def __init__(self, status: int) -> None:
        super().__init__()
        self.status = status

    def capture(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        assert arguments[:3] == ("preview", "--policy-pack", "policy")
        return subprocess.CompletedProcess(arguments, self.status, "members-are-odd: 4 members", "")


def test_policy_violation_stops_up_and_is_printed(
    capsys: pytest.CaptureFixture[str],
) -> None:
    up.check_policies(PreviewEngine(0))
    with pytest.raises(EngineError, match="stack prod-aws was not changed"):
        up.check_policies(PreviewEngine(255))
    assert "members-are-odd: 4 members" in capsys.readouterr().err


def test_known_passphrase_is_refused_unless_pulumi_cloud_is_the_backend(tmp_path: Path) -> None:
    (tmp_path / "stacks").mkdir()
    (tmp_path / "stacks/Pulumi.s.yaml").write_text("config:\n  kube-ha:cloud: aws\n")
    env = {"PULUMI_CONFIG_PASSPHRASE": "local", "PULUMI_BACKEND_URL": "s3://state"}
    engine = SimpleNamespace(stack="s", repository=tmp_path, env=env)
    with pytest.raises(RefusedError, match=r"^stack s: secrets: .*\n  pulumi stack init s --secrets-provider"):
        up.require_private_passphrase(engine)
    env["PULUMI_BACKEND_URL"] = "https://api.pulumi.com"
    up.require_private_passphrase(engine)


def test_up_without_changes_skips_only_the_update(steps: list[str], monkeypatch: pytest.MonkeyPatch, capsys) -> None:
    monkeypatch.setattr(up, "check_policies", lambda _: Plan(is_unchanged=True, other_warnings=["old keys"]))
    monkeypatch.setattr(up.local_machines, "await_ready", Mock(side_effect=EngineError("waited for the machines")))
    with pytest.raises(EngineError, match="waited for the machines"):
        up.up(FailingEngine())
    assert "warning: old keys" in capsys.readouterr().err
    assert steps[-2:] == ["review_plan", *PREPARATION_STEPS[-1:]]


def test_preview_is_repeated_if_pulumi_cannot_save_its_plan() -> None:
    engine = DeployedEngine(resource("pulumi:pulumi:Stack", "s"))
    failed = subprocess.CompletedProcess([], 255, "error: Expected a new resource plan for urn", "")
    engine.capture = Mock(side_effect=[failed, subprocess.CompletedProcess([], 0, "", "")])
    assert not up.check_policies(engine).is_unchanged
    assert ["--save-plan" in call.args for call in engine.capture.call_args_list] == [True, False]


@pytest.mark.parametrize(
    ("cloud", "kind", "record", "expected"),
    [
        ("aws", "self-managed", {"a": "done"}, "up"),
        ("hosts", "self-managed", {"a": "done"}, "up"),
        ("aws", "managed", {"a": "done", "b": "open"}, "up"),
        ("local", "self-managed", None, "up"),
        ("aws", "managed", {"a": "done", "b": "skipped"}, "skipped"),
        ("local", "self-managed", {"a": "done"}, "skipped"),
    ],
)
@pytest.mark.usefixtures("steps")
def test_unchanged_stack_is_updated_for_open_steps_and_machines(cloud, kind, record, expected, monkeypatch) -> None:
    monkeypatch.setattr(up, "check_policies", lambda _: Plan(is_unchanged=True))
    monkeypatch.setattr(up.local_machines, "await_ready", Mock(side_effect=EngineError("skipped")))
    plane = {**resource(f"kube-ha:{cloud}:ControlPlane", "s"), "inputs": {"cloud": cloud, "controlPlane": kind}}
    with pytest.raises(EngineError, match=f"^{expected}$"):
        up.up(FailingEngine(plane, resource("kube-ha:index:Steps", "s", steps=record)))
