"""The released upgrade guard, which takes an `Engine`, still runs the checks and takes the snapshot."""

from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.cli.upgrades import upgrade
from kube_ha.compat.engine_operations import upgrade_guard
from kube_ha.operations.base.finding import problem
from kube_ha.operations.base.refused import RefusedError
from tests.support.cli.upgrade_stacks import NEWEST, OLDER, FakeManagedStack, FakeStack, no_machines

__all__ = ["no_machines"]
pytestmark = pytest.mark.usefixtures("no_machines")


@pytest.fixture
def done(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return the list that records the checks, snapshots and warnings of the upgrade guard."""
    events: list[str] = []
    monkeypatch.setattr(upgrade_guard, "ensure_kubectl", lambda: None)
    monkeypatch.setattr(upgrade, "check_self_managed", lambda *_: events.append("checks"))
    monkeypatch.setattr(upgrade, "take_verified_snapshot", lambda _: events.append("snapshot"))
    monkeypatch.setattr("pulumi.warn", events.append)
    return events


def test_plain_up_checks_takes_one_snapshot_and_orders_both_steps(done: list[str]) -> None:
    stack: Any = FakeStack(OLDER)
    stack.config["kubernetesVersion"] = NEWEST
    upgrade_guard.prepare(stack, NEWEST, preview=True)
    assert done == ["checks"]
    upgrade_guard.prepare(stack, NEWEST, preview=False)
    stack.up()
    with pytest.raises(RefusedError, match=f"master-3 .* must run {NEWEST} first"):
        upgrade_guard.prepare(stack, NEWEST, preview=False)
    stack.get("nodes")
    upgrade_guard.prepare(stack, NEWEST, preview=False)
    assert done == ["checks", "checks", "snapshot"]


def test_plain_up_without_api_access_warns_and_takes_a_snapshot(
    done: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    stack: Any = FakeStack(OLDER)
    monkeypatch.setattr(stack, "get", Mock(side_effect=RefusedError("no API access")))
    upgrade_guard.prepare(stack, NEWEST, preview=False)
    assert done == [f"skipped the upgrade checks for Kubernetes {NEWEST}: no API access", "snapshot"]


def test_managed_cluster_is_checked_only_when_the_version_changes(
    done: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    stack: Any = FakeManagedStack()
    monkeypatch.setattr(
        "kube_ha.operations.upgrades.upgrade_checks.check_cluster", lambda *_, **__: [problem("webhook guard refuses")]
    )
    upgrade_guard.prepare(stack, "1.35", preview=False)
    with pytest.raises(upgrade.UpgradeBlockedError, match="KUBE_HA_UPGRADE_CHECKS=no"):
        upgrade_guard.prepare(stack, "1.36", preview=False)
    assert done == []


def test_stack_named_like_a_pulumi_command_is_read_correctly(monkeypatch: pytest.MonkeyPatch) -> None:
    running = upgrade_guard.RunningStack.__new__(upgrade_guard.RunningStack)
    running.stack = "export"
    monkeypatch.setattr("kube_ha.settings.state.saved_settings.current_stack", lambda: "acme/kube-ha/export")
    monkeypatch.setattr("kube_ha.cli.base.engine.Engine.read", lambda _, *arguments, typed: " ".join(arguments))
    assert running.read("stack", "export", "--stack", "export") == "stack export --stack acme/kube-ha/export"


def test_secret_settings_are_read_without_a_second_pulumi_process(monkeypatch: pytest.MonkeyPatch) -> None:
    running = upgrade_guard.RunningStack.__new__(upgrade_guard.RunningStack)
    monkeypatch.setattr("pulumi.runtime.get_config", {"kube-ha:registries": '[{"password":"clear"}]'}.get)
    monkeypatch.setattr("kube_ha.cli.base.engine.Engine.read", lambda *_, typed: pytest.fail("needs the passphrase"))
    assert running.read("config", "get", "kube-ha:registries") == '[{"password":"clear"}]'
