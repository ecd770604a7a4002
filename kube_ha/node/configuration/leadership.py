"""Make this node's controller manager or scheduler the leader, so that it is really tested.

A standby passes its health check without doing any work. Without this test, a value that breaks a controller would
reach every node before anyone noticed. The request is a label on the Node, which the other agents already watch.
"""

import socket
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Final

from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.machine import Machine, Role
from kube_ha.node.base.step import Context
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.configuration.shared import read_progress
from kube_ha.node.kubernetes import static_pods
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.kubectl import ReadError, local_kubectl
from kube_ha.node.kubernetes.leases import CONTROLLER_MANAGER, LEASES, release_lease

REQUEST_SECONDS: Final = 30.0
"""Longest time for which the other nodes hold back their components."""
POLL_SECONDS: Final = 0.25
LABEL: Final = "lease-request.kube-ha/{component}"
"""Label with which a node requests a component's Lease. Its value is the Unix time at which the request expires."""


def is_first_node(context: Context) -> bool:
    """Return whether no control plane node runs the revision yet. If the bucket does not respond, assume so."""
    with suppress(CloudError):
        return read_progress(context, context.configuration.revision).count(Role.MASTER) == 0
    return True


def _holder_identity(context: Context, component: str) -> str | None:
    """Return the holder of a component's Lease, an empty string if it has none, or None if it cannot be read."""
    with suppress(ReadError):
        lease = local_kubectl(context).read(f"{LEASES}/{component}") or {}
        return str(lease.get("spec", {}).get("holderIdentity") or "")
    return None


def holder(context: Context, component: str) -> str:
    """Return the host name of a component's leader, or an empty string."""
    return (_holder_identity(context, component) or "").rpartition("_")[0]


def is_leader(context: Context, component: str = CONTROLLER_MANAGER) -> bool:
    return holder(context, component) == socket.gethostname()


def is_vacant(context: Context, component: str = CONTROLLER_MANAGER) -> bool:
    """Return whether a component's Lease has no holder. A Lease that cannot be read does not count as vacant."""
    return _holder_identity(context, component) == ""


@contextmanager
def requested(context: Context, components: Collection[str] = (CONTROLLER_MANAGER,)) -> Iterator[None]:
    """Ask the other nodes to leave the Leases to this node during the `with` block."""

    def label(value: str | None) -> None:
        labels = {LABEL.format(component=component): value for component in components}
        with suppress(ReadError):
            local_kubectl(context).patch(f"/api/v1/nodes/{context.machine.name}", {"metadata": {"labels": labels}})

    label(str(int(time.time() + REQUEST_SECONDS)))
    try:
        yield
    finally:
        label(None)


def take(context: Context, components: Iterable[str]) -> None:
    """Wait until this node's components lead. After `REQUEST_SECONDS`, leave the Leases where they are."""
    if context.machine.kubernetes.masters > 1 and (wanted := [c for c in components if not is_leader(context, c)]):
        with requested(context, wanted):
            wait_until(lambda: all(is_leader(context, c) for c in wanted), REQUEST_SECONDS, POLL_SECONDS)


def hand_back(context: Context, components: Iterable[str], seconds: float = REQUEST_SECONDS) -> None:
    """Pass the Leases that this node holds to the other nodes."""
    if context.machine.kubernetes.masters > 1 and (held := [c for c in components if is_leader(context, c)]):
        step_aside(
            context, held, lambda: all(holder(context, c) not in ("", socket.gethostname()) for c in held), seconds
        )


def step_aside(
    context: Context, components: Iterable[str], until: Callable[[], bool], seconds: float = REQUEST_SECONDS
) -> None:
    """Keep this node's components from leading until a condition holds."""
    # A stopped process cannot act, so its lease can be released. It is killed instead of resumed, because it would
    # still consider itself the leader.
    with ExitStack() as stack:
        for component in components:
            stack.callback(static_pods.kill, component)
            static_pods.freeze(component)
            kubeconfig = Path(f"/etc/kubernetes/{component.removeprefix('kube-')}.conf")
            context.log("leadership", release_lease(component, kubeconfig=kubeconfig))
        wait_until(until, seconds, POLL_SECONDS)


def requests(all_nodes: Iterable[nodes.Node], own_name: str, now: float) -> set[tuple[str, str]]:
    """Return the component and the expiry of each current request by another control plane node."""
    return {
        (component, value)
        for node in all_nodes
        if nodes.has_agent(node) and nodes.name(node) != own_name
        for component in static_pods.ELECTED
        if (value := node["metadata"]["labels"].get(LABEL.format(component=component), "")).isdecimal()
        and int(value) > now
    }


class LeaseRequests(PeriodicStep):
    """Agent step that leaves a Lease to the node that requests it."""

    name = "lease-requests"
    pause_seconds = 0.5

    def __init__(self) -> None:
        super().__init__()
        self._seen: Mapping[str, nodes.Node] | None = None
        self._served: set[tuple[str, str]] = set()

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER and machine.kubernetes.masters > 1

    def look(self, context: Context) -> None:
        def current() -> set[tuple[str, str]]:
            return requests((context.watched_nodes or {}).values(), context.machine.name, time.time())

        if context.watched_nodes is self._seen:
            return
        self._seen = context.watched_nodes
        if new := current() - self._served:
            self._served |= new
            step_aside(context, sorted({component for component, _ in new}), lambda: not new & current())
