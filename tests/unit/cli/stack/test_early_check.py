"""The early check refuses only what the program would refuse."""

import json
from importlib import import_module
from pathlib import Path
from unittest.mock import Mock

import pytest
import yaml

from kube_ha.cli.base.engine import EngineError
from kube_ha.cli.commands import running
from kube_ha.cli.stack.early_check import refuse_invalid_settings
from kube_ha.control_plane import resolution
from kube_ha.places import PACKAGE
from kube_ha.settings.stack import load
from tests.support.cli.engines import resource

BASE = "config:\n  kube-ha:cloud: local\n  kube-ha:scenario: production\n"
TYPO = "  kube-ha:apiServer: {extraArgs: {event-tl: 2h}}\n"
REGISTRY = "  kube-ha:registries: [{host: registry.example.com, username: me, password: {secure: v1}}]\n"


@pytest.fixture(autouse=True)
def state(monkeypatch: pytest.MonkeyPatch) -> Mock:
    resources = Mock(return_value=[])
    monkeypatch.setattr("kube_ha.cli.stack.early_check.Engine", lambda *_: Mock(resources=resources))
    return resources


def check(folder: Path, text: str, project: str = "name: kube-ha\n") -> None:
    (folder / "stacks").mkdir(exist_ok=True)
    (folder / "Pulumi.yaml").write_text(project)
    (folder / "stacks/Pulumi.s.yaml").write_text(text)
    refuse_invalid_settings("s", folder)


@pytest.mark.parametrize("file", sorted(PACKAGE.parent.glob("stacks/Pulumi.*.yaml")), ids=lambda file: file.name)
def test_example_stack_passes(file: Path, tmp_path: Path, state: Mock) -> None:
    check(tmp_path, file.read_text())
    state.assert_not_called()


@pytest.mark.parametrize("secret", ["", REGISTRY])
def test_mistyped_flag_gets_the_message_of_the_program(secret: str, tmp_path: Path) -> None:
    config = yaml.safe_load(BASE + TYPO)["config"]
    settings = load({key: value if isinstance(value, str) else json.dumps(value) for key, value in config.items()})
    with pytest.raises(ValueError, match="event-ttl") as expected:
        resolution.resolve(settings, {}, print)
    with pytest.raises(EngineError) as refused:
        check(tmp_path, BASE + TYPO + secret)
    assert str(refused.value) == f"stack s:\n{expected.value}"


@pytest.mark.parametrize(
    "text",
    [
        "  kube-ha:featureGates: {SomeGate: yes}\n",
        "  kube-ha:masters: 0o3\n",
        "  kube-ha:kubelet: {maxPods: 1e2}\n",
        "  kube-ha:masters: {secure: v1}\n",
        "environment: [shared]\n",
    ],
)
def test_values_that_only_pulumi_can_read_are_left_to_the_program(text: str, tmp_path: Path) -> None:
    check(tmp_path, BASE + TYPO + text)


def test_project_configuration_is_left_to_the_program(tmp_path: Path) -> None:
    project = "name: kube-ha\nconfig: {scenario: production}\n"
    check(tmp_path, "config: {cloud: local}\n", project=project)


def test_users_own_program_is_left_to_the_command(tmp_path: Path) -> None:
    check(tmp_path, "config: {size: large}\n", project="name: shop\n")


def test_relative_paths_start_in_the_project(tmp_path: Path) -> None:
    text = BASE + "  kube-ha:apiServer: {auditPolicy: audit.yaml}\n"
    with pytest.raises(EngineError, match=f"Relative paths start at {tmp_path}"):
        check(tmp_path, text)
    (tmp_path / "audit.yaml").write_text("{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}")
    check(tmp_path, text)


def test_flag_is_checked_against_the_running_version(tmp_path: Path, state: Mock) -> None:
    state.return_value = [
        resource(
            "pulumi:index:Stash",
            "s",
            input={"cloud": "local", "controlPlane": "self-managed", "kubernetesVersion": "1.36.1"},
        )
    ]
    with pytest.raises(EngineError, match=r"1\.36"):
        check(tmp_path, BASE + TYPO)


def test_every_expected_error_exists() -> None:
    errors = tuple(getattr(import_module(module), name) for module, name in running.EXPECTED_ERRORS)
    assert running.expected_errors() == errors
