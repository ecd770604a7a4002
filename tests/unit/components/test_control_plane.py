"""A control plane in somebody's own program is the one of a stack, as a child."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pulumi
import pytest

from kube_ha.components.control_plane import ControlPlane
from kube_ha.settings.config_text import config_text
from tests.support.program.artifacts import pretend
from tests.support.program.recorder import Outputs, Registration, build
from tests.support.program.stacks import program, settings_of


class Engine(Outputs):
    """One whose stack was never up."""

    def call(self, args: Any) -> Any:
        return {"outputs": {}}


@pytest.fixture(autouse=True)
def tools(tmp_path: Path) -> Iterator[None]:
    with pretend(tmp_path):
        yield


def built(make: Any) -> dict[tuple[str, str], Registration]:
    return {(one.type, one.name): one for one in build(make, "local", mocks=Engine())}


def test_it_makes_what_a_stack_makes() -> None:
    def mine() -> list[pulumi.Output[Any]]:
        made = ControlPlane("local", {"cloud": "local", "scenario": "production"})
        return [made.endpoint, made.kubeconfig]

    ours, theirs = built(mine), built(lambda: program("local", settings_of("local", workers=[])))
    assert set(ours) - set(theirs) == {("kube-ha:index:ControlPlane", "local"), ("pulumi:index:Stash", "local")}
    assert set(theirs) <= set(ours)
    assert all(ours[key].inputs == theirs[key].inputs for key in theirs)
    assert ours["kube-ha:local:ControlPlane", "local"].parent.endswith("kube-ha:index:ControlPlane::local")


def test_settings_that_cannot_be_are_refused_by_name() -> None:
    with pytest.raises(pulumi.RunError, match=r"^stack local:\nkube-ha:etcd\.members: .*4"):
        built(
            lambda: ControlPlane(
                "local", {"cloud": "local", "scenario": "critical", "settings": {"etcd": {"members": 4}}}
            )
        )


def test_values_from_other_languages_are_read_as_those_of_a_stack_file() -> None:
    assert (config_text(3.0), config_text("1.36"), config_text({"members": 5})) == ("3", "1.36", '{"members": 5}')
