"""The `routes` step: maintain the network routes to worker pods, like a cloud route controller.

Every control plane node runs this step without leader election. This is safe because routes are listed before Nodes.
Every listed route was created for a Node that already existed, so a route without a listed Node is stale.
"""

import ipaddress
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from kube_ha.node.agent.base.background import Background
from kube_ha.node.agent.base.kubectl import local_kubectl
from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.agent.kubernetes import nodes
from kube_ha.node.agent.step import Context, Step, StepError
from kube_ha.node.boot.machine import Machine, Role
from kube_ha.node.kubernetes import cni

ROUND_SECONDS: Final = 10.0
"""Interval between updates of the routes to worker pods. A new worker's pods wait at most this long for their route,
and its kubelet takes about as long to report Ready.
"""


@dataclass(frozen=True)
class Changes:
    """Routes to create and delete, each as a map from CIDR to machine address."""

    to_create: Mapping[str, str]
    to_delete: Mapping[str, str]
    refused: Sequence[str]
    """Error messages for Nodes whose pod CIDR cannot be routed."""


def changes(routes: Mapping[str, str], all_nodes: Iterable[nodes.Node], pod_cidr: str) -> Changes:
    """Return the routes to worker pods that must be created or deleted.

    Routes outside the pod network are ignored. Control plane nodes create their own routes, because their Node's
    address may be outdated. If several Nodes claim one pod CIDR, its route is left unchanged.
    """
    pods, to_create, refused = ipaddress.ip_network(pod_cidr), {}, []
    claims = defaultdict(list)
    for node in all_nodes:
        if (cidr := nodes.pod_cidr(node)) is not None:
            claims[cidr].append(node)
    for cidr, claimants in claims.items():
        try:
            cni.check(cidr, pod_cidr)
        except cni.PodCidrError as error:
            refused.append(f"{nodes.name(claimants[0])}: {error}")
            continue
        if len(claimants) > 1:
            refused.append(
                f"the route for pod CIDR {cidr} was not updated, because that CIDR is claimed by several Nodes:"
                f" {', '.join(map(nodes.name, claimants))}"
            )
            continue
        address = nodes.address(claimants[0])
        if not nodes.has_agent(claimants[0]) and address is not None and routes.get(cidr) != address:
            to_create[cidr] = address
    managed = {cidr: via for cidr, via in routes.items() if pods.supernet_of(ipaddress.ip_network(cidr))}  # type: ignore[arg-type]
    return Changes(
        to_create=to_create,
        to_delete={cidr: via for cidr, via in managed.items() if cidr not in claims},
        refused=refused,
    )


class Routes(Step):
    """Agent step that maintains the routes to worker pods. It runs in its own thread, so that a slow API server or
    cloud API cannot delay the agent's management of etcd.
    """

    name = "routes"

    def __init__(self) -> None:
        self._background: Background | None = None

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER and machine.kubernetes.pod_network

    def run(self, context: Context) -> None:
        self._background = self._background or Background(
            context, self.name, lambda: reconcile(context, lambda: nodes_of(context)), ROUND_SECONDS
        )
        self._background.start()


def nodes_of(context: Context) -> list[nodes.Node]:
    """Return all Nodes, using a quorum read."""
    return list(local_kubectl(context).items("nodes"))


def reconcile(context: Context, list_nodes: Callable[[], list[nodes.Node]]) -> None:
    """Create the missing routes to worker pods, and delete the routes whose Node no longer exists.

    `list_nodes` is called after the routes are listed, so that a new Node's route is never mistaken for a stale route.

    Raises:
        StepError: The cloud rejected a route, or a Node has an invalid pod CIDR. All other routes are still created.
    """
    routes = context.cloud.routes()
    plan = changes(routes, list_nodes(), context.machine.kubernetes.pod_cidr)
    failed = list(plan.refused)
    for cidr, via in plan.to_create.items():
        try:
            context.cloud.route(cidr, via)
            context.log(Routes.name, f"created route {cidr} via {via}")
        except CloudError as error:
            failed.append(f"could not create route {cidr} via {via}: {error}")
    for cidr, via in plan.to_delete.items():
        context.cloud.unroute(cidr, via)
        context.log(Routes.name, f"deleted route {cidr} via {via}: no Node has this pod CIDR")
    if failed:
        raise StepError("; ".join(failed))
