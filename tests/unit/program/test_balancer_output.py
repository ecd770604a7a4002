"""Tests of the `balancer` output, which holds the F5 and NetScaler configuration for the stack's nodes."""

import json
from typing import Any, cast
from unittest import mock

import pytest

from kube_ha import program
from kube_ha.cli.balancers import balancer
from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.components import base as contract
from kube_ha.components.aws.self_managed.control_plane import ControlPlane
from kube_ha.settings.stack import Settings
from kube_ha.testing import run
from kube_ha.toolchain.machines import cloud_artifacts
from tests.support.aws.stacks import ARTIFACTS, LIBRARIES, Aws
from tests.support.program.recorder import build
from tests.support.program.stacks import ROOT, config_of, settings_of

ADDRESS = "192.0.2.10"


def exported(settings: Settings) -> Any:
    """Return the `balancer` output of an AWS stack with these settings."""

    def plane(*_: Any, **__: Any) -> ControlPlane:
        return ControlPlane("s", contract.ControlPlaneArgs(settings=settings, topology=settings.topology))

    outputs: dict[str, Any] = {}
    with (
        mock.patch.object(cloud_artifacts, "provide", return_value=(*ARTIFACTS, LIBRARIES)),
        mock.patch.object(program, "control_plane", plane),
        mock.patch("pulumi.export", outputs.__setitem__),
        mock.patch("pulumi.get_root_directory", return_value="."),
    ):
        build(program.run, "s", mocks=Aws())
    return outputs.get("balancer")


@pytest.mark.parametrize("overrides", [{"endpoint": ADDRESS}, {"endpoint": "api.example.com", "address": ADDRESS}])
def test_output_matches_the_balancer_command(
    overrides: dict[str, str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    settings = settings_of("small-aws", loadBalancer=overrides)
    output = exported(settings)
    monkeypatch.setattr(configuration, "load_settings", lambda _: settings)
    monkeypatch.setattr(configuration, "provider_config", lambda *_: {})
    for kind in ("f5", "citrix"):
        balancer.print_configuration(cast(Engine, mock.Mock(stack="s")), kind, "")
        assert output[kind] == capsys.readouterr().out
        assert ADDRESS in output[kind]


@pytest.mark.parametrize("masters", [3, 5])
def test_output_lists_the_current_control_plane_nodes(masters: int) -> None:
    settings = settings_of("local", loadBalancer={"endpoint": ADDRESS}, masters=masters)
    config = {**config_of("local"), "kube-ha:loadBalancer": {"endpoint": ADDRESS}, "kube-ha:masters": masters}
    output = run(ROOT / "__main__.py", config=config).outputs["balancer"]
    nodes = [node.address for node in balancer.backend_nodes(cast(Engine, None), settings)]
    assert [node["ip"] for node in json.loads(output["citrix"])["servicegroup_servicegroupmember_binding"]] == nodes
    assert len(nodes) == masters


@pytest.mark.parametrize("overrides", [{}, {"endpoint": "api.example.com"}])
def test_output_is_absent_without_a_load_balancer_address(overrides: dict[str, str]) -> None:
    assert exported(settings_of("small-aws", loadBalancer=overrides)) is None
