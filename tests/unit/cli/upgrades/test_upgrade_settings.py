"""Tests that `kube-ha upgrade` refuses settings that the target version does not accept, before it changes anything."""

import json
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.cli.upgrades import component_upgrade, upgrade, upgrade_settings
from kube_ha.components.inputs import without_secrets
from kube_ha.control_plane.configuration import build
from kube_ha.operations.base.refused import RefusedError
from kube_ha.releases import KUBERNETES
from kube_ha.settings.stack import load
from tests.support.cli.upgrade_stacks import FakeStack, no_machines

__all__ = ["no_machines"]
pytestmark = pytest.mark.usefixtures("no_machines")

# The flags and gates below changed between these two versions.
OLDER, NEWEST = KUBERNETES["1.36"], KUBERNETES["1.37"]
REMOVED_FLAG = {"controllerManager": {"extraArgs": {"concurrent-service-syncs": 2}}}
TRACING = {"extraArgs": {"tracing-config-file": "/etc/kubernetes/files/tracing.yaml"}}
WITH_FILE = {"apiServer": TRACING, "files": [{"name": "tracing.yaml", "path": "tracing.yaml"}]}


def deployed(version: str, settings: dict[str, Any]) -> Any:
    stack = FakeStack(version)
    stack.config |= {key: json.dumps(value) for key, value in settings.items()} | {"kubernetesVersion": version}
    loaded = load({f"kube-ha:{key}": value for key, value in stack.config.items()})
    stack.before[build.SUMMARY] = build.saved_summary(build.build(loaded))
    return stack


def as_component(stack: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setattr(upgrade_settings, "ComponentEngine", FakeStack)
    stack.cluster = "shop"
    return stack


@pytest.fixture
def snapshot(no_machines: None, monkeypatch: pytest.MonkeyPatch) -> Mock:
    monkeypatch.setattr(upgrade, "take_verified_snapshot", take := Mock())
    return take


@pytest.mark.parametrize(
    ("start", "target", "settings", "message"),
    [
        (OLDER, NEWEST, REMOVED_FLAG, "extraArgs.concurrent-service-syncs: this flag was removed in Kubernetes 1.37"),
        (OLDER, NEWEST, {"featureGates": {"SidecarContainers": True}}, "SidecarContainers was removed in"),
        (OLDER, NEWEST, {"kubelet": {"featureGates": {"SidecarContainers": True}}}, "kubelet: .* was removed in"),
        (NEWEST, OLDER, {"controllerManager": {"extraArgs": {"concurrent-disruption-syncs": 2}}}, "1.37 or newer"),
    ],
)
def test_refusal_comes_before_the_snapshot_and_the_edit(
    start: str, target: str, settings: dict[str, Any], message: str, snapshot: Mock
) -> None:
    stack = deployed(start, settings)
    with pytest.raises(RefusedError, match=f"(?s)was not changed.*{message}.*`kube-ha up --stack s`"):
        upgrade.upgrade(stack, target)
    assert (stack.config["kubernetesVersion"], snapshot.called) == (start, False)


def test_removal_of_a_flag_must_be_deployed_first(snapshot: Mock) -> None:
    stack = deployed(OLDER, REMOVED_FLAG)
    del stack.config["controllerManager"]
    with pytest.raises(RefusedError, match="with the running version first"):
        upgrade.upgrade(stack, NEWEST)
    assert (stack.config["kubernetesVersion"], snapshot.called) == (OLDER, False)


def test_relative_paths_start_at_the_project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "tracing.yaml").write_text("kind: TracingConfiguration\n")
    monkeypatch.chdir(tmp_path)
    stack = deployed(OLDER, WITH_FILE)
    stack.repository = tmp_path
    monkeypatch.chdir(tmp_path.parent)
    assert upgrade.upgrade(stack, NEWEST) == 0
    assert Path.cwd() == tmp_path.parent


def test_component_with_a_removed_flag_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(RefusedError, match=r"(?s)concurrent-service-syncs.*`pulumi up --stack s`"):
        component_upgrade.run(as_component(deployed(OLDER, REMOVED_FLAG), monkeypatch), NEWEST)


def test_component_is_not_refused_for_hidden_secrets_or_moved_files(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "tracing.yaml").write_text("kind: TracingConfiguration\n")
    monkeypatch.chdir(tmp_path)
    settings = {
        **WITH_FILE,
        "apiServer": {**TRACING, "auditPolicy": {"rules": [{"level": "Metadata"}]}},
        "registries": [{"host": "docker.io", "username": "me", "password": "secret"}],
        "proxy": {"http": "http://me:secret@proxy.example.com"},
    }
    stack = as_component(deployed(OLDER, settings), monkeypatch)
    stack.config |= {key: json.dumps(value) for key, value in without_secrets(settings).items()}
    assert component_upgrade.run(stack, NEWEST) == 0
    (tmp_path / "tracing.yaml").unlink()
    assert component_upgrade.run(stack, NEWEST) == 0
