"""The real engine, program and policies on the stand-ins."""

import json
from pathlib import Path

import pytest

from kube_ha.cli.refused import RefusedError
from kube_ha.control_plane.topology import TopologyError
from kube_ha.offline.rehearsal import environment
from kube_ha.offline.rehearsal.project import Project
from tests.support.rehearsal.artifacts import made
from tests.support.rehearsal.previewing import preview

__all__ = ["made"]


@pytest.mark.timeout(300)
@pytest.mark.usefixtures("made")
def test_the_flagship_is_previewed_without_an_account_and_passes_the_policies(tmp_path: Path) -> None:
    project = Project(tmp_path / "project", "prod-aws")
    # No emulator of the test's own: the stand-in brings one.
    given = environment.variables(project.home, project.state)
    shown = preview(project, given, "--json", "--policy-pack", str(project.program / "policy"))
    assert shown.returncode == 0, shown.stdout[-3000:] + shown.stderr[-3000:]
    steps = json.loads(shown.stdout)["steps"]
    assert {step["op"] for step in steps} == {"create"}
    assert len(steps) > 200


def test_a_stack_that_nothing_stands_in_for_is_refused_with_those_that_can_be_rehearsed(tmp_path: Path) -> None:
    with pytest.raises(RefusedError, match=r"prod-oracle: nothing to rehearse it on; accepted: .*prod-aws"):
        Project(tmp_path / "project", "prod-oracle")


def test_what_the_program_would_refuse_is_refused_before_a_cloud_is_pretended(tmp_path: Path) -> None:
    project = Project(tmp_path / "project", "prod-aws")
    project.configure({"zones": ["eu-west-1a"]})
    with pytest.raises(TopologyError, match="kube-ha:zones: 1"):
        project.check()
