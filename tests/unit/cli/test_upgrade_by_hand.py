"""A plain `pulumi up` with another version of Kubernetes checks and saves as `make upgrade` does."""

from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.cli import upgrade, upgrade_guard
from kube_ha.cli.finding import problem
from kube_ha.cli.refused import RefusedError
from tests.support.cli.upgraded import NEWEST, OLDER, Managed, Stack, no_machines

__all__ = ["no_machines"]
pytestmark = pytest.mark.usefixtures("no_machines")


@pytest.fixture
def done(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """What the program of a plain `pulumi up` does about an upgrade."""
    found: list[str] = []
    monkeypatch.setattr(upgrade_guard, "ensure_kubectl", lambda: None)
    monkeypatch.setattr(upgrade, "check_self_managed", lambda *_: found.append("checks"))
    monkeypatch.setattr(upgrade, "take_verified_snapshot", lambda _: found.append("snapshot"))
    monkeypatch.setattr("pulumi.warn", found.append)
    return found


def test_a_plain_up_checks_and_saves_once_and_keeps_the_order_of_its_two_steps(done: list[str]) -> None:
    stack: Any = Stack(OLDER)
    stack.config["kubernetesVersion"] = NEWEST
    upgrade_guard.prepare(stack, NEWEST, preview=True)
    assert done == ["checks"]
    upgrade_guard.prepare(stack, NEWEST, preview=False)
    stack.up()
    with pytest.raises(RefusedError, match=f"master-3 .* must have {NEWEST} first"):
        upgrade_guard.prepare(stack, NEWEST, preview=False)
    stack.get("nodes")
    upgrade_guard.prepare(stack, NEWEST, preview=False)
    assert done == ["checks", "checks", "snapshot"]


def test_a_plain_up_without_a_way_to_the_api_warns_and_still_saves(
    done: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    stack: Any = Stack(OLDER)
    monkeypatch.setattr(stack, "get", Mock(side_effect=RefusedError("no way in")))
    upgrade_guard.prepare(stack, NEWEST, preview=False)
    assert done == [f"nothing was checked for Kubernetes {NEWEST}: no way in", "snapshot"]


def test_a_plain_up_of_a_managed_cluster_is_checked_unless_it_only_names_the_version_that_runs(
    done: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    stack: Any = Managed()
    monkeypatch.setattr("kube_ha.cli.upgrade_checks.check_cluster", lambda *_, **__: [problem("webhook guard refuses")])
    upgrade_guard.prepare(stack, "1.35", preview=False)
    with pytest.raises(upgrade.UpgradeBlockedError, match="KUBE_HA_UPGRADE_CHECKS=no"):
        upgrade_guard.prepare(stack, "1.36", preview=False)
    assert done == []


def test_a_plain_up_reads_a_stack_that_is_named_like_a_command(monkeypatch: pytest.MonkeyPatch) -> None:
    own = upgrade_guard.RunningStack.__new__(upgrade_guard.RunningStack)
    own.stack = "export"
    monkeypatch.setattr("kube_ha.settings.saved_settings.current_stack", lambda: "acme/kube-ha/export")
    monkeypatch.setattr("kube_ha.cli.engine.Engine.read", lambda _, *arguments, typed: " ".join(arguments))
    assert own.read("stack", "export", "--stack", "export") == "stack export --stack acme/kube-ha/export"
