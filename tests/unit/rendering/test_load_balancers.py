"""Configuration for load balancers that teams have already: their own tools or their makers' schemas accept it."""

import json
import re
from pathlib import Path

import pytest
import yaml

from kube_ha.cli import balancer
from kube_ha.cli.refused import RefusedError
from kube_ha.load_balancers import citrix, f5
from kube_ha.node.health import ETCD_READY_SECONDS, shutdown_delay_seconds
from tests.support.program.stacks import settings_of
from tests.support.rendering.load_balancers import ADDRESS, own, text, written

PUBLISHED = Path(__file__).parent / "published"
NODES = ["10.77.1.21", "10.77.2.21", "10.77.3.21"]


def test_netscaler_has_every_field_that_it_is_given() -> None:
    types = {"string": str, "int": int, "[]string": list}
    published = json.loads((PUBLISHED / "nitro.json").read_text())
    for resource, objects in json.loads(written("citrix")).items():
        for given in objects:
            for field, value in given.items():
                assert isinstance(value, types[published[resource][field]]), f"{resource}.{field}"


@pytest.mark.parametrize("kind", balancer.KINDS)
def test_each_names_the_nodes_that_the_stack_has(kind: str) -> None:
    def named(found: str) -> list[str]:
        return sorted(set(re.findall(r"10\.77\.\d+\.\d+", found)))

    assert named(written(kind)) == NODES
    assert named(written(kind, masters=5)) == sorted([*NODES, "10.77.1.22", "10.77.2.22"])


@pytest.mark.parametrize("kind", balancer.KINDS)
def test_each_listens_where_clients_are_sent(kind: str) -> None:
    assert re.search(r"\b443\b", text(own(f"{ADDRESS}:443"), kind))
    assert not re.search(r"\b443\b", written(kind))


def test_a_node_that_ends_gets_nothing_new_before_it_stops_serving() -> None:
    """It says that it is not ready for so long, and serves."""
    delay = shutdown_delay_seconds("local")
    (check,) = yaml.safe_load(written("envoy"))["static_resources"]["clusters"][0]["health_checks"]
    seconds = {name: float(value[:-1]) for name, value in check.items() if str(value).endswith("s")}
    assert check["unhealthy_threshold"] * (seconds["interval"] + seconds["timeout"]) < delay
    assert delay > f5.TIMEOUT_SECONDS
    assert delay > citrix.PROBES * citrix.INTERVAL_SECONDS
    assert min(seconds["timeout"], citrix.TIMEOUT_SECONDS) > ETCD_READY_SECONDS


def test_a_device_with_many_addresses_is_told_which() -> None:
    settings = own("api.example.com")
    for kind in balancer.KINDS_WITH_ADDRESS:
        with pytest.raises(RefusedError, match=f"KIND={kind} takes the address that api.example.com stands for"):
            text(settings, kind)
        assert "192.0.2.7" in text(settings, kind, "192.0.2.7")
    assert text(settings, "haproxy")


@pytest.mark.parametrize(
    ("kind", "address", "says"),
    [
        ("alb", "", "KIND=alb: accepted: haproxy, nginx, envoy, f5, citrix"),
        ("f5", "api.example.com", "ADDRESS=api.example.com: expected an IPv4 address"),
    ],
)
def test_what_cannot_be_is_refused(kind: str, address: str, says: str) -> None:
    with pytest.raises(RefusedError, match=says):
        text(own(), kind, address)


def test_a_stack_that_makes_its_own_says_how_to_have_another() -> None:
    with pytest.raises(RefusedError, match=r"set kube-ha:loadBalancer\.endpoint to its address or name"):
        text(settings_of("local"), "haproxy")


def test_envoy_takes_the_connections_of_thousands_of_kubelets() -> None:
    (cluster,) = yaml.safe_load(written("envoy"))["static_resources"]["clusters"]
    assert cluster["circuit_breakers"]["thresholds"][0]["max_connections"] >= 10_000
