"""Observe the cluster of an acceptance test, through the same sources as `kube-ha status`."""

import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cached_property
from typing import Any, Final

from kube_ha.cli.acceptance.steps import CheckError
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.status.assess import WORKER, assess, current_heartbeat, declared_machines, shorten
from kube_ha.cli.status.collect import Collector
from kube_ha.cli.status.model import Observations
from kube_ha.node.base.machine import Role
from kube_ha.node.kubernetes.api import nodes
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.base.stack_state import is_managed
from kube_ha.toolchain.progress import print_info

WAIT_SECONDS: Final = 900.0
"""Time limit for one event, such as the replacement of a machine."""
PAUSE_SECONDS: Final = 3.0
STATUS_PAUSE_SECONDS: Final = 8.0
"""Pause between two readings of the whole status, each of which makes about twenty requests."""

UNINITIALIZED: Final = "node.cloudprovider.kubernetes.io/uninitialized"
"""Taint of a Node that the cloud controller manager has not initialized yet."""


class Cluster:
    """The cluster's API and status. A tunnel to a private API stays open until `close`."""

    def __init__(self, engine: Engine) -> None:
        self.engine = engine
        self._exit_stack = ExitStack()

    def close(self) -> None:
        self._exit_stack.close()

    @cached_property
    def _collector(self) -> Collector:
        return Collector(self.engine, self._exit_stack)

    @property
    def kubectl(self) -> Kubectl:
        return self._collector.kubectl

    def wait(
        self, goal: str, obstacle: Callable[[], str], seconds: float = WAIT_SECONDS, pause: float = PAUSE_SECONDS
    ) -> None:
        """Wait until `obstacle` returns an empty string. A failed request to the API or the cloud is an obstacle too.

        Raises:
            CheckError: The wait timed out.
        """
        deadline, printed = time.monotonic() + seconds, ""
        while True:
            try:
                reason = obstacle()
            except RefusedError as error:
                reason = " ".join(str(error).split())
            if not reason:
                return
            if time.monotonic() > deadline:
                raise CheckError(f"waited {seconds:.0f} s until {goal}, but: {reason}")
            if reason != printed:
                print_info(f"  waiting until {goal}: {reason:.200}")
                printed = reason
            self.pause(pause)

    def pause(self, seconds: float) -> None:
        time.sleep(seconds)

    def wait_until_settled(self, goal: str, seconds: float = WAIT_SECONDS, *, gone: str = "") -> Observations:
        """Wait until the cluster is healthy and up to date, and no longer has the instance `gone`."""
        seen: list[Observations] = []

        def obstacle() -> str:
            seen[:] = [self._collector.collect()]
            return "; ".join(unsettled(seen[0], gone))

        self.wait(goal, obstacle, seconds, STATUS_PAUSE_SECONDS)
        return seen[0]

    def nodes(self) -> list[dict[str, Any]]:
        items: list[dict[str, Any]] = self.kubectl.get_raw("/api/v1/nodes")["items"]
        return items


def unsettled(observed: Observations, gone: str = "") -> Iterator[str]:
    """Yield the reasons why a cluster is not at rest.

    This is stricter than `kube-ha status`: every source must be readable, every Node must be Ready, and every control
    plane machine must be confirmed by its current instance, and not by the Node of its predecessor.
    """
    report = assess(observed)
    yield from (problem.message for problem in report.problems)
    yield from (f"cannot read the {source}: {error}" for source, error in observed.errors.items())
    if report.updating:
        yield f"updating {shorten(report.updating)}"
    if is_managed(observed.declaration):
        if unready := [nodes.name(node) for node in observed.nodes if not is_ready(node)]:
            yield f"not Ready: {shorten(unready)}"
        if not observed.nodes:
            yield "no Node has registered"
        return
    ready = {nodes.instance(node) for node in observed.nodes if is_ready(node)}
    for instance in observed.instances or ():
        if instance.id == gone:
            yield f"instance {gone} still exists"
        elif instance.problem:
            yield instance.problem
        elif instance.role in (WORKER, Role.MASTER) and instance.id not in ready:
            yield f"instance {instance.id} has no Ready Node"
    for machine in declared_machines(observed.declaration):
        if current_heartbeat(observed, machine) is None:
            yield f"the current instance of {machine} has not reported"


def is_ready(node: nodes.Node) -> bool:
    return nodes.ready(node) and UNINITIALIZED not in {taint["key"] for taint in node["spec"].get("taints", ())}
