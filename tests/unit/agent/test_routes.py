"""All control plane nodes reconcile the pod routes of workers concurrently, without deleting each other's routes."""

from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kube_ha.node.agent.cloud import NotFoundError
from kube_ha.node.agent.kubernetes import nodes
from kube_ha.node.agent.kubernetes.routes import changes, reconcile
from kube_ha.node.agent.step import Context, StepError
from tests.support.agent.fixtures import idle_member
from tests.support.agent.nodes import node

PODS = "10.244.0.0/16"


def routed(name: str, cidr: str | None, address: str | None, *, master: bool = False) -> nodes.Node:
    return node(name, master=master, address=address, podCIDR=cidr)


CIDRS = st.integers(0, 5).map("10.244.{}.0/24".format)
ADDRESSES = st.integers(1, 5).map("10.77.1.{}".format)
ROUTES = st.dictionaries(CIDRS, ADDRESSES)
NODES = st.dictionaries(CIDRS, st.tuples(ADDRESSES, st.booleans())).map(
    lambda drawn: [routed(cidr, cidr, address, master=master) for cidr, (address, master) in drawn.items()]
)


@given(routes=ROUTES, found=NODES)
def test_reconcile_routes_every_worker_and_removes_stale_routes(
    routes: dict[str, str], found: list[nodes.Node]
) -> None:
    wanted = changes(routes, found, PODS)
    after = {cidr: via for cidr, via in routes.items() if cidr not in wanted.to_delete} | dict(wanted.to_create)
    workers = [item for item in found if not nodes.has_agent(item)]
    assert {nodes.pod_cidr(item): nodes.address(item) for item in workers}.items() <= after.items()
    assert after.keys() <= {nodes.pod_cidr(item) for item in found}
    again = changes(after, found, PODS)
    assert not again.to_create
    assert not again.to_delete


def test_control_plane_node_route_is_left_to_its_own_agent() -> None:
    moved = routed("master-1", "10.244.1.0/24", "10.77.1.21", master=True)
    wanted = changes({"10.244.1.0/24": "10.77.1.99"}, [moved], PODS)
    assert not wanted.to_create
    assert not wanted.to_delete


def test_a_route_outside_the_pod_network_is_left_alone() -> None:
    assert not changes({"192.168.0.0/24": "10.77.1.5"}, [], PODS).to_delete


@pytest.mark.parametrize("cidr", ["0.0.0.0/1", "10.77.0.0/24", "10.244.0.0/17", "10.244.1.0/25", "nonsense"])
def test_invalid_pod_cidr_is_refused(context: Context, cidr: str) -> None:
    good = routed("worker-2", "10.244.2.0/24", "10.77.1.42")
    with pytest.raises(StepError, match=f"worker-1: the Node's podCIDR {cidr} is not a /24"):
        reconcile(context, lambda: [routed("worker-1", cidr, "10.77.1.41"), good])
    assert context.cloud.routes() == {"10.244.2.0/24": "10.77.1.42"}


@pytest.mark.parametrize("master", [True, False])
def test_pod_cidr_claimed_by_two_nodes_is_refused(master: bool) -> None:
    cidr = "10.244.1.0/24"
    both = [routed("first", cidr, "10.77.1.21", master=master), routed("second", cidr, "10.77.1.66")]
    wanted = changes({cidr: "10.77.1.21"}, both, PODS)
    assert (wanted.to_create, wanted.to_delete) == ({}, {})
    assert wanted.refused == [
        f"the route for pod CIDR {cidr} was not updated, because that CIDR is claimed by several Nodes: first, second"
    ]


@pytest.mark.parametrize(("cidr", "address"), [(None, "10.77.1.41"), ("10.244.1.0/24", None)])
def test_node_without_a_pod_cidr_or_address_gets_no_route_yet(cidr: str | None, address: str | None) -> None:
    assert not changes({}, [routed("worker-1", cidr, address)], PODS).to_create


def test_stale_node_list_does_not_delete_a_newer_route(tmp_path: Path) -> None:
    slow, quick = idle_member(tmp_path), idle_member(tmp_path)
    slow.cloud.network = quick.cloud.network
    worker = routed("worker-1", "10.244.1.0/24", "10.77.1.41")

    def overtaken() -> list[nodes.Node]:
        # While this agent lists the Nodes, a worker joins and another agent routes it. The list is already stale.
        reconcile(quick, lambda: [worker])
        return []

    reconcile(slow, overtaken)
    assert slow.cloud.network == {"10.244.1.0/24": "10.77.1.41"}


def test_route_of_a_deleted_node_is_deleted(context: Context) -> None:
    reconcile(context, lambda: [routed("worker-1", "10.244.1.0/24", "10.77.1.41")])
    reconcile(context, list)
    assert context.cloud.network == {}


def test_node_with_an_unknown_address_does_not_block_other_routes(
    context: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    cloud = context.cloud
    route = cloud.route

    def refusing(cidr: str, via: str | None = None) -> None:
        if via == "192.168.0.5":
            raise NotFoundError("no machine at 192.168.0.5")
        route(cidr, via)

    monkeypatch.setattr(cloud, "route", refusing)
    found: list[Any] = [
        routed("elsewhere", "10.244.1.0/24", "192.168.0.5"),
        routed("worker-1", "10.244.2.0/24", "10.77.1.41"),
    ]
    with pytest.raises(StepError, match=r"10\.244\.1\.0/24 via 192\.168\.0\.5: no machine at 192\.168\.0\.5"):
        reconcile(context, lambda: found)
    assert cloud.network == {"10.244.2.0/24": "10.77.1.41"}
