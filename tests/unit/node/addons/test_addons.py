"""Add-on versions, deletion of lost Nodes, and the pod network."""

import json
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kube_ha.node.addons import addons
from kube_ha.node.base.timeouts import NODE_GONE_SECONDS
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.network import cni

NOW = datetime(2026, 11, 22, 18, 0, tzinfo=UTC)
VERSIONS = st.builds("v1.{}.{}".format, st.integers(30, 40), st.integers(0, 20))


@given(masters=st.lists(VERSIONS, min_size=1, max_size=5))
def test_only_the_oldest_control_plane_version_installs_addons(masters: list[str]) -> None:
    oldest = min(map(addons.parse_version, masters))
    assert {addons.parse_version(version) for version in masters if addons.may_install(version, masters)} == {oldest}


@pytest.mark.parametrize("version", ["", "1.37", "v1.x.2", "latest"])
def test_invalid_version_is_rejected(version: str) -> None:
    with pytest.raises(addons.VersionError, match=f"{version!r} is not a Kubernetes version"):
        addons.parse_version(version)


def node(name: str, *, silent: float | None, master: bool = True) -> dict[str, Any]:
    since = (NOW - timedelta(seconds=silent or 0)).strftime("%Y-%m-%dT%H:%M:%SZ")
    status = "True" if silent is None else "Unknown"
    taint = {"key": nodes.CONTROL_PLANE, "effect": "NoSchedule"}
    return {
        "metadata": {"name": name, "labels": {nodes.CONTROL_PLANE: ""} if master else {}},
        "spec": {"taints": [taint] if master else []},
        "status": {"conditions": [{"type": "Ready", "status": status, "lastTransitionTime": since}]},
    }


def test_only_long_unreachable_control_plane_nodes_are_lost() -> None:
    long = NODE_GONE_SECONDS + 1.0
    all_nodes = [
        node("alive", silent=None),
        node("rebooting", silent=NODE_GONE_SECONDS - 1.0),
        node("member", silent=long),
        node("worker", silent=long, master=False),
        node("gone", silent=long),
    ]
    assert nodes.lost_control_plane_nodes(all_nodes, ["member"], NOW) == ["gone"]


def test_unreachable_control_plane_node_is_lost_at_once_if_the_stack_is_complete_without_it() -> None:
    all_nodes = [
        node("alive", silent=None),
        node("worker", silent=None, master=False),
        node("lost worker", silent=1.0, master=False),
        node("member", silent=1.0),
        node("removed", silent=1.0),
    ]
    assert nodes.lost_control_plane_nodes(all_nodes, ["member"], NOW, desired_count=1) == ["removed"]
    assert nodes.lost_control_plane_nodes(all_nodes, ["member"], NOW, desired_count=2) == []


def test_node_that_never_reported_is_not_ready_but_not_lost() -> None:
    fresh = {"metadata": {"name": "fresh", "labels": {nodes.CONTROL_PLANE: ""}}}
    assert nodes.lost_control_plane_nodes([fresh], [], NOW) == []
    assert not nodes.ready(fresh)
    assert nodes.why_not_ready(fresh) == "the kubelet has not reported its status"


@given(st.integers(0, 255))
def test_pods_get_addresses_from_the_node_pod_cidr(third: int) -> None:
    node_cidr = f"10.244.{third}.0/24"
    conflist = cni.render(node_cidr, "10.244.0.0/16")
    bridge = conflist["plugins"][0]
    assert bridge["ipam"]["ranges"] == [[{"subnet": node_cidr}]]
    json.dumps(conflist)


def test_pod_to_pod_traffic_is_not_masqueraded() -> None:
    assert cni.render("10.244.1.0/24", "10.244.0.0/16")["plugins"][0]["ipMasq"] is False
    assert "ip daddr != 10.244.0.0/16" in cni.rules("10.244.0.0/16", "10.96.0.0/16")


@pytest.mark.parametrize("node_cidr", ["10.245.0.0/24", "fd00::/64", "0.0.0.0/1", "10.244.0.0/16", "10.244.1.1/24", ""])
def test_invalid_node_pod_cidr_is_rejected(node_cidr: str) -> None:
    with pytest.raises(
        cni.PodCidrError, match=f"podCIDR {node_cidr} is not a /24 inside the cluster's pod range 10.244.0.0/16"
    ):
        cni.render(node_cidr, "10.244.0.0/16")
