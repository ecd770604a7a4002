"""Make the first reconfigured controller manager the leader, so that its configuration is really tested.

A standby passes its health check without starting any controller. Without this test, a value that breaks a controller
would reach every node before anyone noticed.
"""

import socket
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final

from kube_ha.node.agent.base.kubectl import ReadError, local_kubectl
from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.agent.configuration.shared import read_progress, update_progress
from kube_ha.node.agent.kubernetes import static_pods
from kube_ha.node.agent.kubernetes.leases import CONTROLLER_MANAGER, LEASES, release_lease
from kube_ha.node.agent.step import Context
from kube_ha.node.boot.machine import Role

REQUEST_SECONDS: Final = 30.0
"""Longest time for which the other nodes hold back their controller managers."""


def is_first_node(context: Context) -> bool:
    """Return whether no control plane node runs the revision yet. If the bucket does not respond, assume so."""
    with suppress(CloudError):
        return read_progress(context, context.configuration.revision).count(Role.MASTER) == 0
    return True


def is_leader(context: Context) -> bool:
    with suppress(ReadError):
        lease = local_kubectl(context).read(f"{LEASES}/{CONTROLLER_MANAGER}") or {}
        return str(lease.get("spec", {}).get("holderIdentity")).startswith(f"{socket.gethostname()}_")
    return False


@contextmanager
def requested(context: Context) -> Iterator[None]:
    """Ask the other nodes to leave the lease to this node during the `with` block."""
    revision = context.configuration.revision
    update_progress(context, revision, lambda _: {"lease_request": context.machine.name})
    try:
        yield
    finally:
        with suppress(CloudError):
            update_progress(context, revision, lambda _: {"lease_request": ""})


def step_aside(context: Context, revision: str) -> None:
    """Keep this node's controller manager from leading while another node requests the lease."""
    # A stopped process cannot act, so its lease can be released. It is killed instead of resumed, because it would
    # still consider itself the leader.
    static_pods.freeze(CONTROLLER_MANAGER)
    try:
        context.log("configuration", release_lease(CONTROLLER_MANAGER))
        deadline = time.monotonic() + REQUEST_SECONDS
        while read_progress(context, revision).lease_request and time.monotonic() < deadline:
            time.sleep(0.5)
    finally:
        static_pods.kill(CONTROLLER_MANAGER)
