"""The agent's main loop: run the steps in order, then monitor them for as long as the machine runs."""

import time
import traceback
from collections.abc import Sequence
from typing import Final

from kube_ha.node.agent.cloud import CloudError
from kube_ha.node.agent.health.rolling import Rolling
from kube_ha.node.agent.machine.status import Reporter
from kube_ha.node.agent.step import Context, NotYetError, Step

TICK_SECONDS: Final = 2.0

HURRY_TICK_SECONDS: Final = 0.5
"""Tick interval while the machine is not ready. Other machines may be booting or restoring at the same time."""

HURRY_SECONDS: Final = 60.0
"""How long the fast interval applies after boot or after losing readiness. Longer waits gain nothing from it."""


class Loop:
    """The main loop. It ticks completed steps and retries the first incomplete step, which blocks later steps."""

    def __init__(self, context: Context, steps: Sequence[Step], reporter: Reporter) -> None:
        self._context = context
        self._steps = steps
        self._reporter = reporter
        self._done: list[Step] = []
        self._whole_at = time.monotonic()

    def forever(self, rolling: Rolling) -> None:
        """Run the loop.

        Raises:
            SystemExit: The machine asked to be replaced, but the cloud did not terminate it.
        """
        while True:
            started = time.monotonic()
            healthy = self.once()
            rolling.tick(whole=healthy)
            if healthy:
                self._whole_at = started
            tick_fast = not healthy and started - self._whole_at < HURRY_SECONDS
            pause = (HURRY_TICK_SECONDS if tick_fast else TICK_SECONDS) - (time.monotonic() - started)
            time.sleep(max(pause, 0.1))

    def once(self) -> bool:
        """Run one iteration and return whether all steps are complete and healthy."""
        unhealthy_step = self._look_after()
        unhealthy_step = self._go_on() or unhealthy_step
        if unhealthy_step is None:
            self._context.booted = True
            message = "; ".join(tuple(self._context.concerns.values())) or "healthy"
            self._reporter.say(ready=True, phase="ready", message=message)
        return unhealthy_step is None

    def leave(self) -> None:
        """Prepare for termination, in reverse step order. If a step fails, log the error and continue."""
        self._reporter.say(ready=False, phase="leaving", message="this machine is about to be replaced")
        for step in reversed(self._done):
            try:
                step.leave(self._context)
            except Exception as error:
                self._context.log(step.name, f"shutdown failed: {_words(error)}")

    def _look_after(self) -> Step | None:
        unhealthy_step = None
        for step in self._done:
            try:
                message = step.tick(self._context)
            except Exception as error:
                message = self._failed(step, error)
            if message is not None and unhealthy_step is None:
                unhealthy_step = step
                self._reporter.say(ready=False, phase=step.name, message=message)
        return unhealthy_step

    def _go_on(self) -> Step | None:
        for step in self._steps[len(self._done) :]:
            # During retries, keep the last error as the status, because it is more useful than "in progress".
            if self._reporter.said is None or self._reporter.said.phase != step.name:
                self._reporter.say(ready=False, phase=step.name, message="in progress")
            started = time.monotonic()
            try:
                step.run(self._context)
            except Exception as error:
                self._reporter.say(ready=False, phase=step.name, message=self._failed(step, error))
                return step
            self._done.append(step)
            elapsed = time.monotonic() - started
            self._context.metrics.set("step_seconds", elapsed, {"step": step.name})
            self._context.log(step.name, f"done in {elapsed:.1f} s")
        return None

    def _failed(self, step: Step, error: Exception) -> str:
        if not isinstance(error, NotYetError | CloudError):
            self._context.metrics.count("step_failures_total", {"step": step.name})
            self._context.log.changed(f"{step.name} traceback", " | ".join(traceback.format_exception(error)[-4:]))
        self._context.log.changed(step.name, _words(error))
        return _words(error)


def _words(error: Exception) -> str:
    return str(error) or type(error).__name__
