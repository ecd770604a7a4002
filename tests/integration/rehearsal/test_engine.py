"""Stacks that an emulated run refuses. The long group `policies` previews all stacks on the mock providers."""

from pathlib import Path

import pytest

from kube_ha.cli.refused import RefusedError
from kube_ha.control_plane.topology import TopologyError
from tests.emulation.runs.project import Project


def test_a_stack_that_nothing_stands_in_for_is_refused_with_those_that_can_be_rehearsed(tmp_path: Path) -> None:
    with pytest.raises(RefusedError, match=r"prod-oracle: nothing to rehearse it on; accepted: .*prod-aws"):
        Project(tmp_path / "project", "prod-oracle")


def test_what_the_program_would_refuse_is_refused_before_a_cloud_is_pretended(tmp_path: Path) -> None:
    project = Project(tmp_path / "project", "prod-aws")
    project.configure({"zones": ["eu-west-1a"]})
    with pytest.raises(TopologyError, match="kube-ha:zones: 1"):
        project.check()
