"""Wait for machines and report their progress to the Pulumi engine."""

import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass

import grpc
from pulumi.runtime.proto import engine_pb2, engine_pb2_grpc

from kube_ha.local.clients.client import Client
from kube_ha.local.cloud.specs import MachineGroup, Readiness
from kube_ha.local.cloud.view import MachineView
from kube_ha.local.linux.processors import Ticks, scale_timeout
from kube_ha.local.provider import progress
from kube_ha.node.base import codes
from kube_ha.node.verify import roll_state

BOOT_TIMEOUT = 120.0
"""Seconds to wait for cloud-init to start on a group's machines. This takes 2 s on an idle host."""
MAX_QUICK_DEATHS = 3
"""Limit on failed boots of one machine in a row. At this limit, the provider stops waiting and reports an error."""
POLL = 0.25


class CancelledError(Exception):
    """The user cancelled the operation."""


class WaitError(Exception):
    """Machines did not boot or become ready in time, or a machine failed to boot several times in a row."""


@dataclass(frozen=True)
class Goal:
    verb: str
    network: str
    machines: frozenset[str]
    seconds: float
    pending_reason: Callable[[MachineView], str | None]
    has_failed: Callable[[MachineView], bool]
    """Function that returns whether a machine has failed. A failed machine ends the wait early, with an error."""


class MachineWaiter:
    def __init__(self, engine_address: str, client: Client, cancelled: threading.Event) -> None:
        self._engine = engine_pb2_grpc.EngineStub(grpc.insecure_channel(engine_address))
        self._client = client
        self._cancelled = cancelled

    def until_started(self, urn: str, group: MachineGroup) -> None:
        """Wait until cloud-init has started on all machines of a group.

        Raises:
            WaitError: A machine did not start. The message includes the end of its console log.
            CancelledError: The user cancelled.
        """
        names = frozenset(slot.machine for slot in group.slots)
        self._until(
            urn,
            Goal(
                verb="booted",
                network=group.network,
                machines=names,
                seconds=scale_timeout(BOOT_TIMEOUT),
                pending_reason=lambda view: None if view.started else progress.describe_status(view),
                has_failed=lambda view: view.quick_deaths >= MAX_QUICK_DEATHS,
            ),
        )

    def until_ready(self, urn: str, spec: Readiness) -> None:
        """Wait until all machines in `spec` are ready and run their group's desired boot configuration.

        Raises:
            WaitError: A machine was not ready in time.
            CancelledError: The user cancelled.
        """
        names = frozenset(spec.machines)
        self._until(
            urn,
            Goal(
                verb="ready",
                network=spec.network,
                machines=names,
                seconds=scale_timeout(spec.timeout_seconds),
                pending_reason=lambda view: progress.not_ready_reason(view, spec.templates),
                # A failing machine may still recover when the other machines become ready.
                has_failed=lambda view: progress.has_stopped_update(view, spec.templates),
            ),
        )

    def _until(self, urn: str, goal: Goal) -> None:
        start_time, ticks, last_line = time.monotonic(), Ticks.now(), ""
        earliest_failure = None
        while True:
            views = {view.machine: view for view in self._client.machines(network=goal.network)}
            missing = _missing(goal, views)
            if not missing:
                return
            if (line := progress.summary(goal.verb, len(goal.machines), missing)) != last_line:
                last_line = line
                self._log_status(urn, line)
            seconds = time.monotonic() - start_time
            stopped = [name for name in missing if name in views and codes.CHECKS_FAILED in views[name].codes]
            if earliest_failure is None:
                # This update may bring the settings that repair the failure of an earlier update.
                earliest_failure = roll_state.REPAIR_SECONDS if stopped else 0.0
            failed = [
                name
                for name in missing
                if name in views and goal.has_failed(views[name]) and seconds >= earliest_failure
            ]
            if stopped and stopped[0] in failed:
                raise WaitError(f"{stopped[0]}: {missing[stopped[0]]}\n{roll_state.ADVICE}")
            if seconds > goal.seconds or failed:
                consoles = {name: self._console(goal.network, name) for name in missing if name in views}
                cpu_usage = Ticks.now().usage_since(ticks)
                raise WaitError(
                    progress.timeout_message(
                        goal.verb, seconds, missing, consoles, cpu_usage, can_wait_longer=not failed
                    )
                )
            if self._cancelled.wait(POLL):
                raise CancelledError("cancelled")

    def _console(self, network: str, machine: str) -> list[str]:
        return list(self._client.console(network, machine, progress.CONSOLE_LINES)["lines"])

    def _log_status(self, urn: str, line: str) -> None:
        self._engine.Log(engine_pb2.LogRequest(severity=engine_pb2.INFO, message=line, urn=urn, ephemeral=True))


def _missing(goal: Goal, views: Mapping[str, MachineView]) -> dict[str, str]:
    reasons = {
        name: goal.pending_reason(views[name]) if name in views else "machine not found" for name in goal.machines
    }
    return {name: reason for name, reason in sorted(reasons.items()) if reason is not None}
