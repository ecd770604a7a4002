"""Rendered configuration for external load balancers."""

import json
import re
from pathlib import Path

import pytest
import yaml

from kube_ha.cli.balancers import balancer
from kube_ha.control_plane.balancers import citrix, f5
from kube_ha.node.base.timeouts import ETCD_READY_SECONDS, shutdown_delay_seconds
from kube_ha.operations.base.refused import RefusedError
from tests.support.program.stacks import settings_of
from tests.support.rendering.load_balancers import ADDRESS, external_settings, render_default, text

PUBLISHED = Path(__file__).parent / "published"
NODES = ["10.77.1.21", "10.77.2.21", "10.77.3.21"]


def test_netscaler_fields_match_the_nitro_schema() -> None:
    types = {"string": str, "int": int, "[]string": list}
    published = json.loads((PUBLISHED / "nitro.json").read_text())
    for resource, objects in json.loads(render_default("citrix")).items():
        for entry in objects:
            for field, value in entry.items():
                assert isinstance(value, types[published[resource][field]]), f"{resource}.{field}"


@pytest.mark.parametrize("kind", balancer.KINDS)
def test_configuration_lists_all_control_plane_nodes(kind: str) -> None:
    def named(found: str) -> list[str]:
        return sorted(set(re.findall(r"10\.77\.\d+\.\d+", found)))

    assert named(render_default(kind)) == NODES
    assert named(render_default(kind, masters=5)) == sorted([*NODES, "10.77.1.22", "10.77.2.22"])


@pytest.mark.parametrize("kind", balancer.KINDS)
def test_configuration_listens_on_the_endpoint_port(kind: str) -> None:
    assert re.search(r"\b443\b", text(external_settings(f"{ADDRESS}:443"), kind))
    assert not re.search(r"\b443\b", render_default(kind))


def test_health_checks_remove_a_node_within_its_shutdown_delay() -> None:
    """During the shutdown delay, the API server reports not ready but still serves."""
    delay = shutdown_delay_seconds("local")
    (check,) = yaml.safe_load(render_default("envoy"))["static_resources"]["clusters"][0]["health_checks"]
    seconds = {name: float(value[:-1]) for name, value in check.items() if str(value).endswith("s")}
    assert check["unhealthy_threshold"] * (seconds["interval"] + seconds["timeout"]) < delay
    assert delay > f5.TIMEOUT_SECONDS
    assert delay > citrix.PROBES * citrix.INTERVAL_SECONDS
    assert min(seconds["timeout"], citrix.TIMEOUT_SECONDS) > ETCD_READY_SECONDS


def test_appliance_needs_an_address_if_the_endpoint_is_a_hostname() -> None:
    settings = external_settings("api.example.com")
    for kind in balancer.KINDS_WITH_ADDRESS:
        with pytest.raises(RefusedError, match=f"--kind {kind} needs the IP address of api.example.com"):
            text(settings, kind)
        assert "192.0.2.7" in text(settings, kind, "192.0.2.7")
    assert text(settings, "haproxy")


@pytest.mark.parametrize(
    ("kind", "address", "says"),
    [
        ("alb", "", "--kind alb: expected one of haproxy, nginx, envoy, f5, citrix"),
        ("f5", "api.example.com", "--address api.example.com: expected an IPv4 address"),
    ],
)
def test_invalid_kind_or_address_is_refused(kind: str, address: str, says: str) -> None:
    with pytest.raises(RefusedError, match=says):
        text(external_settings(), kind, address)


def test_stack_with_a_managed_load_balancer_is_refused_with_a_hint() -> None:
    with pytest.raises(RefusedError, match=r"Set kube-ha:loadBalancer\.endpoint to your load balancer's address"):
        text(settings_of("local"), "haproxy")


def test_envoy_allows_at_least_10000_connections() -> None:
    (cluster,) = yaml.safe_load(render_default("envoy"))["static_resources"]["clusters"]
    assert cluster["circuit_breakers"]["thresholds"][0]["max_connections"] >= 10_000
