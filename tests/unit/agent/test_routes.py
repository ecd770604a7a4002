"""Routes to pods of workers: kept by every master at once, and none of them ends what another one just made."""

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
def test_afterwards_every_worker_has_its_route_and_no_pod_network_is_routed_that_no_node_has(
    routes: dict[str, str], found: list[nodes.Node]
) -> None:
    wanted = changes(routes, found, PODS)
    after = {cidr: via for cidr, via in routes.items() if cidr not in wanted.to_delete} | dict(wanted.to_create)
    workers = [one for one in found if not nodes.has_agent(one)]
    assert {nodes.pod_cidr(one): nodes.address(one) for one in workers}.items() <= after.items()
    assert after.keys() <= {nodes.pod_cidr(one) for one in found}
    again = changes(after, found, PODS)
    assert not again.to_create
    assert not again.to_delete


def test_a_masters_route_is_its_own_agents() -> None:
    moved = routed("master-1", "10.244.1.0/24", "10.77.1.21", master=True)
    wanted = changes({"10.244.1.0/24": "10.77.1.99"}, [moved], PODS)
    assert not wanted.to_create
    assert not wanted.to_delete


def test_a_route_outside_the_pod_network_is_left_alone() -> None:
    assert not changes({"192.168.0.0/24": "10.77.1.5"}, [], PODS).to_delete


@pytest.mark.parametrize("cidr", ["0.0.0.0/1", "10.77.0.0/24", "10.244.0.0/17", "10.244.1.0/25", "nonsense"])
def test_a_node_gets_no_more_than_a_nodes_part_of_the_pod_network(context: Context, cidr: str) -> None:
    good = routed("worker-2", "10.244.2.0/24", "10.77.1.42")
    with pytest.raises(StepError, match=f"worker-1: the Node's podCIDR {cidr} is not a /24"):
        reconcile(context, lambda: [routed("worker-1", cidr, "10.77.1.41"), good])
    assert context.cloud.routes() == {"10.244.2.0/24": "10.77.1.42"}


@pytest.mark.parametrize("master", [True, False])
def test_a_node_does_not_take_what_another_has(master: bool) -> None:
    cidr = "10.244.1.0/24"
    both = [routed("first", cidr, "10.77.1.21", master=master), routed("second", cidr, "10.77.1.66")]
    wanted = changes({cidr: "10.77.1.21"}, both, PODS)
    assert (wanted.to_create, wanted.to_delete) == ({}, {})
    assert wanted.refused == [f"{cidr} is claimed by several Nodes: first, second"]


@pytest.mark.parametrize(("cidr", "address"), [(None, "10.77.1.41"), ("10.244.1.0/24", None)])
def test_a_node_that_has_just_registered_is_waited_for(cidr: str | None, address: str | None) -> None:
    assert not changes({}, [routed("worker-1", cidr, address)], PODS).to_create


def test_masters_that_look_at_different_times_do_not_end_each_others_routes(tmp_path: Path) -> None:
    slow, quick = idle_member(tmp_path), idle_member(tmp_path)
    slow.cloud.network = quick.cloud.network
    worker = routed("worker-1", "10.244.1.0/24", "10.77.1.41")

    def overtaken() -> list[nodes.Node]:
        # While this master asks for the Nodes, a worker joins and the other master sees it first; the answer is older.
        reconcile(quick, lambda: [worker])
        return []

    reconcile(slow, overtaken)
    assert slow.cloud.network == {"10.244.1.0/24": "10.77.1.41"}


def test_the_route_of_a_node_that_is_gone_is_ended(context: Context) -> None:
    reconcile(context, lambda: [routed("worker-1", "10.244.1.0/24", "10.77.1.41")])
    reconcile(context, list)
    assert context.cloud.network == {}


def test_a_node_that_the_network_does_not_know_keeps_no_other_from_its_route(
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
