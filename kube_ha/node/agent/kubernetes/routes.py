"""The step `routes`: the network's routes to pods of Nodes without an agent, as a cloud's route controller keeps them.

Every master does it, without an election: it lists the routes before the Nodes. A route that it saw was then made for a
Node that was there before it asked for the Nodes, so one whose Node is not in its list has lost it.
"""

import ipaddress
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from kube_ha.node.agent.base.background import Background
from kube_ha.node.agent.base.kubectl import local
from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.agent.kubernetes import nodes
from kube_ha.node.agent.step import Context, Step, StepError
from kube_ha.node.boot.machine import Machine, Role
from kube_ha.node.kubernetes import cni

ROUND_SECONDS: Final = 10.0
"""How long a new worker's pods may wait for their route; the kubelet needs about as long to say that it is Ready."""


@dataclass(frozen=True)
class Changes:
    """The route changes that match the Nodes: CIDR → address of the machine."""

    make: Mapping[str, str]
    end: Mapping[str, str]
    refused: Sequence[str]
    """The routes that Nodes may not have, in words."""


def changes(routes: Mapping[str, str], found: Iterable[nodes.Node], pod_cidr: str) -> Changes:
    """Routes to make and to end; those outside the pod network are not ours.

    A Node with an agent keeps its own route: its machine may have moved before its Node says so. One that several Nodes
    claim stays where it is: one of them took it from the other.
    """
    pods, make, refused = ipaddress.ip_network(pod_cidr), {}, []
    claims = defaultdict(list)
    for node in found:
        if (cidr := nodes.pod_cidr(node)) is not None:
            claims[cidr].append(node)
    for cidr, claimants in claims.items():
        try:
            cni.check(cidr, pod_cidr)
        except cni.PodCidrError as error:
            refused.append(f"{nodes.name(claimants[0])}: {error}")
            continue
        if len(claimants) > 1:
            refused.append(f"{cidr} is claimed by several Nodes: {', '.join(map(nodes.name, claimants))}")
            continue
        address = nodes.address(claimants[0])
        if not nodes.has_agent(claimants[0]) and address is not None and routes.get(cidr) != address:
            make[cidr] = address
    ours = {cidr: via for cidr, via in routes.items() if pods.supernet_of(ipaddress.ip_network(cidr))}  # type: ignore[arg-type]
    return Changes(make=make, end={cidr: via for cidr, via in ours.items() if cidr not in claims}, refused=refused)


class Routes(Step):
    """In the background: neither a silent API server nor a silent cloud may keep the loop from etcd."""

    name = "routes"

    def __init__(self) -> None:
        self._background: Background | None = None

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER and machine.kubernetes.pod_network

    def run(self, context: Context) -> None:
        self._background = self._background or Background(
            context, self.name, lambda: keep(context, lambda: nodes_of(context)), ROUND_SECONDS
        )
        self._background.start()


def nodes_of(context: Context) -> list[nodes.Node]:
    """All Nodes, as etcd's quorum has them."""
    return list(local(context).items("nodes"))


def keep(context: Context, found: Callable[[], list[nodes.Node]]) -> None:
    """One round, with the Nodes that `found` asks for.

    Raises:
        StepError: the network refused some, or a Node may not have its own; the others are made.
    """
    routes = context.cloud.routes()
    wanted = changes(routes, found(), context.machine.kubernetes.pod_cidr)
    failed = list(wanted.refused)
    for cidr, via in wanted.make.items():
        try:
            context.cloud.route(cidr, via)
            context.log(Routes.name, f"pods of {cidr} are at {via}")
        except CloudError as error:
            failed.append(f"{cidr} via {via}: {error}")
    for cidr, via in wanted.end.items():
        context.cloud.unroute(cidr, via)
        context.log(Routes.name, f"no Node has {cidr} any more: its route to {via} is ended")
    if failed:
        raise StepError("; ".join(failed))
