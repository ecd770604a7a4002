"""Tests of stacks that an emulated run rejects. The long group `policies` previews all stacks on mock providers."""

from pathlib import Path

import pytest

from kube_ha.operations.base.refused import RefusedError
from kube_ha.settings.plans.topology import TopologyError
from tests.emulation.runs.project import Project


def test_stack_without_an_emulator_is_rejected_with_the_supported_stacks(tmp_path: Path) -> None:
    with pytest.raises(
        RefusedError, match=r"prod-oracle is not a cloud stack that can be emulated; accepted: .*prod-aws"
    ):
        Project(tmp_path / "project", "prod-oracle")


def test_invalid_settings_are_rejected_before_the_emulator_starts(tmp_path: Path) -> None:
    project = Project(tmp_path / "project", "prod-aws")
    project.configure({"zones": ["eu-west-1a"]})
    with pytest.raises(TopologyError, match="kube-ha:zones lists 1 zone"):
        project.check()
