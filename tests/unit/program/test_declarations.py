"""The output `balancer`: what owners of an F5 or a NetScaler apply follows the stack's nodes."""

import json
from typing import Any, cast
from unittest import mock

import pytest

from kube_ha import program
from kube_ha.cli import balancer, configuration
from kube_ha.cli.engine import Engine
from kube_ha.components import base as contract
from kube_ha.components.aws.self_managed.control_plane import ControlPlane
from kube_ha.settings.stack import Settings
from kube_ha.testing import run
from kube_ha.toolchain import cloud_artifacts
from tests.support.aws.stacks import LIBRARIES, MADE, Aws
from tests.support.program.recorder import build
from tests.support.program.stacks import ROOT, config_of, settings_of

ADDRESS = "192.0.2.10"


def exported(settings: Settings) -> Any:
    """By the program of a stack on AWS."""

    def plane(*_: Any, **__: Any) -> ControlPlane:
        return ControlPlane("s", contract.ControlPlaneArgs(settings=settings, topology=settings.topology))

    outputs: dict[str, Any] = {}
    with (
        mock.patch.object(cloud_artifacts, "provide", return_value=(*MADE, LIBRARIES)),
        mock.patch.object(program, "control_plane", plane),
        mock.patch("pulumi.export", outputs.__setitem__),
        mock.patch("pulumi.get_root_directory", return_value="."),
        mock.patch("gc.disable"),
    ):
        build(program.run, "s", mocks=Aws())
    return outputs.get("balancer")


@pytest.mark.parametrize("said", [{"endpoint": ADDRESS}, {"endpoint": "api.example.com", "address": ADDRESS}])
def test_it_is_what_make_balancer_prints(
    said: dict[str, str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    settings = settings_of("small-aws", loadBalancer=said)
    found = exported(settings)
    monkeypatch.setattr(configuration, "load_settings", lambda _: settings)
    monkeypatch.setattr(configuration, "provider_config", lambda *_: {})
    for kind in ("f5", "citrix"):
        balancer.print_configuration(cast(Engine, mock.Mock(stack="s")), kind, "")
        assert found[kind] == capsys.readouterr().out
        assert ADDRESS in found[kind]


@pytest.mark.parametrize("masters", [3, 5])
def test_it_has_the_nodes_of_each_up(masters: int) -> None:
    settings = settings_of("local", loadBalancer={"endpoint": ADDRESS}, masters=masters)
    config = {**config_of("local"), "kube-ha:loadBalancer": {"endpoint": ADDRESS}, "kube-ha:masters": masters}
    found = run(ROOT / "__main__.py", config=config).outputs["balancer"]
    nodes = [one.address for one in balancer.backend_nodes(cast(Engine, None), settings)]
    assert [one["ip"] for one in json.loads(found["citrix"])["servicegroup_servicegroupmember_binding"]] == nodes
    assert len(nodes) == masters


@pytest.mark.parametrize("said", [{}, {"endpoint": "api.example.com"}])
def test_there_is_none_without_the_address_of_a_load_balancer(said: dict[str, str]) -> None:
    assert exported(settings_of("small-aws", loadBalancer=said)) is None
