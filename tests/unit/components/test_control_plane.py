"""Tests that the generic ControlPlane component wraps the same resources that a stack creates."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pulumi
import pytest

from kube_ha.components.control_plane import ControlPlane
from kube_ha.settings.text.config_text import config_text
from tests.support.program.artifacts import fake_artifacts
from tests.support.program.recorder import Outputs, Registration, build
from tests.support.program.stacks import program, settings_of


class NewStackMocks(Outputs):
    """Mocks for a stack that has never been deployed."""

    def call(self, args: Any) -> Any:
        return {"outputs": {}}


@pytest.fixture(autouse=True)
def tools(tmp_path: Path) -> Iterator[None]:
    with fake_artifacts(tmp_path):
        yield


def built(make: Any) -> dict[tuple[str, str], Registration]:
    return {(resource.type, resource.name): resource for resource in build(make, "local", mocks=NewStackMocks())}


def test_component_creates_the_same_resources_as_a_stack() -> None:
    def mine() -> list[pulumi.Output[Any]]:
        plane = ControlPlane("local", {"cloud": "local", "scenario": "production"})
        return [plane.endpoint, plane.kubeconfig]

    from_component, from_stack = (
        built(mine),
        built(lambda: program("local", settings_of("local", workers=[], podSecurity={}, overload={}))),
    )
    # Only a component needs the cluster's name in the names of its volumes.
    from_stack = {(kind, "local-" * kind.endswith(":Volume") + name): one for (kind, name), one in from_stack.items()}
    assert set(from_component) - set(from_stack) == {
        ("kube-ha:index:ControlPlane", "local"),
        ("kube-ha:index:Declaration", "local"),
        ("kube-ha:index:Steps", "local"),
        ("pulumi:index:Stash", "local"),
    }
    assert set(from_stack) <= set(from_component)
    assert all(from_component[key].inputs == from_stack[key].inputs for key in from_stack)
    assert from_component["kube-ha:local:ControlPlane", "local"].parent.endswith("kube-ha:index:ControlPlane::local")


def test_invalid_setting_is_rejected_by_name() -> None:
    with pytest.raises(pulumi.RunError, match=r"^stack local:\nkube-ha:etcd\.members: .*4"):
        built(
            lambda: ControlPlane(
                "local", {"cloud": "local", "scenario": "critical", "settings": {"etcd": {"members": 4}}}
            )
        )


def test_values_from_other_languages_are_encoded_like_stack_config() -> None:
    assert (config_text(3.0), config_text("1.36"), config_text({"members": 5})) == ("3", "1.36", '{"members": 5}')
