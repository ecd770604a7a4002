"""The `program` step: update the agent in place when a revision of the configuration names another program.

The step runs early, because the new program may be the repair for a step that is stuck.
"""

import time
from contextlib import suppress
from typing import Final

from kube_ha.node.base import codes, size
from kube_ha.node.base.background import Background
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.machine import Role
from kube_ha.node.base.step import Context, Step
from kube_ha.node.configuration import PROGRAM, Configuration, Failure, Progress
from kube_ha.node.configuration.rollout import BOOT_SECONDS, BUSY_SECONDS, IDLE_SECONDS
from kube_ha.node.configuration.shared import note, read_configuration, read_progress, update_progress
from kube_ha.node.etcd.lock import LockedError
from kube_ha.node.healing import other_machines
from kube_ha.node.healing.rolling import LOCK_SECONDS, PURPOSE
from kube_ha.node.program.installed import ProgramError, Trial
from kube_ha.node.verify import guard
from kube_ha.node.verify.results import Check

START_SECONDS: Final = 240.0
"""Time that a new program gets to make a machine healthy again."""
SURVIVAL_SECONDS: Final = 20.0
"""Time for which a new program must keep running on a machine that was already unhealthy."""


def wanted_program(order: Configuration, progress: Progress, running: str, last: Trial | None, role: Role) -> str:
    """Return the program that a machine must try now, or an empty string.

    A machine tries each revision once, and returns to its old program if any machine rejects that revision. After the
    rollout, a machine keeps its program, because it may have got a newer one with a newer template.
    """
    if progress.workers_done and (role is not Role.BALANCER or progress.failure is not None):
        return ""
    if last is not None and last.request == order.revision:
        return last.before if progress.failure is not None and running == last.program else ""
    return order.program if progress.failure is None and order.program != running else ""


class ProgramUpdate(Step):
    name = "program"

    def __init__(self) -> None:
        self._background: Background | None = None
        self._started_at = time.monotonic()
        self._read_at = float("-inf")
        self._is_following = self._is_pending = False
        self._progress: Progress | None = None
        """The progress for which the main loop was last woken."""
        self._finished = ""
        """The last revision for which this machine has nothing left to do."""

    def run(self, context: Context) -> None:
        if not context.program.running:
            return
        context.is_updating = (trial := context.program.last_trial) is not None and not trial.is_reported
        context.program.adopt()
        self._background = self._background or Background(
            context, self.name, lambda: self.follow(context), BUSY_SECONDS / 2
        )
        self._background.start()

    def follow(self, context: Context) -> None:
        """Wake the main loop if this machine must try another program."""
        # The `configuration` step polls for new revisions, where it runs. Each request is billed.
        if context.desired_revision is None:
            if not self._is_following and time.monotonic() - self._read_at < IDLE_SECONDS:
                return
        elif context.desired_revision == self._finished:
            return
        if context.is_updating:
            return
        self._read_at, revision = time.monotonic(), context.desired_revision
        # Other steps report a bucket that does not respond.
        with suppress(CloudError):
            order = read_configuration(context, PROGRAM)
            if order is None or order.revision == self._finished:
                self._finished, self._is_following = revision or self._finished, False
                return
            progress, self._is_following = read_progress(context, order.revision), True
            if self._wanted(context, order, progress):
                # The main loop checks the other machines, which costs more than reading the lock.
                self._is_pending = not context.lock.is_taken()
                if self._is_pending and progress != self._progress:
                    context.wake.set()
                    self._progress = progress
            elif self._is_finished(context, order, progress):
                self._finished = order.revision

    @staticmethod
    def _is_finished(context: Context, order: Configuration, progress: Progress) -> bool:
        name = context.machine.name
        is_current = context.program.running == order.program
        if context.machine.role is Role.BALANCER and is_current and name not in progress.applied:
            # The `configuration` step does this for the other roles.
            update_progress(context, order.revision, lambda old: old.with_applied(name, Role.BALANCER))
        return progress.workers_done or progress.failure is not None

    def tick(self, context: Context) -> str | None:
        program, seconds = context.program, time.monotonic() - self._started_at
        if program.is_on_trial:
            self._judge(context, seconds)
        with suppress(CloudError, LockedError):
            if context.is_updating and not program.is_on_trial:
                self._finish(context)
            elif self._is_pending and not context.is_updating and (context.booted or seconds > BOOT_SECONDS):
                self._is_pending = False
                self._update(context)
        if context.booted and not program.is_on_trial:
            program.confirm()
        return None

    @staticmethod
    def _wanted(context: Context, order: Configuration, progress: Progress) -> str:
        program = context.program
        return wanted_program(order, progress, program.running, program.last_trial, context.machine.role)

    def _next(self, context: Context, order: Configuration) -> str:
        """Return the program to try, or an empty string if this machine must wait or has nothing to do."""
        progress = read_progress(context, order.revision)
        if not (program := self._wanted(context, order, progress)):
            return ""
        if reason := reason_to_wait(context, progress):
            note(context, order.revision, f"waiting to update the agent, because {reason}", stage=codes.WAITING)
            return ""
        return program

    def _update(self, context: Context) -> None:
        order = read_configuration(context, PROGRAM)
        if order is None or not (program := self._next(context, order)):
            return
        revision, name, is_return = order.revision, context.machine.name, program != order.program
        try:
            context.program.fetch(program)
        except ProgramError as error:
            note(context, revision, f"cannot download the new agent: {error}")
            return
        # The new process inherits the lock, as a new machine does.
        with context.lock.hold(PURPOSE, LOCK_SECONDS):
            # The previous holder may have rejected the revision, or left a machine unhealthy.
            if self._next(context, order) != program:
                return
            notes: dict[str, object] = {"was_healthy": context.is_healthy}
            is_first = not (is_return or read_progress(context, revision).is_program_checked)
            if is_first and context.machine.role is Role.MASTER:
                note(context, revision, "testing which application checks pass before the change")
                check = guard.before(context, name, also_skipped=order.skipped_checks)
                notes |= {"passed": sorted(check.passed), "token": check.token}
            note(context, revision, "starting the previous agent again" if is_return else "starting the new agent")
            context.log(self.name, f"starting the program {program[:12]} for revision {revision}")
            context.lock.confirm()
            context.program.start_trial(program, "" if is_return else revision, notes)

    def _judge(self, context: Context, seconds: float) -> None:
        """Confirm or reject this program, once there is a result."""
        program, trial = context.program, context.program.last_trial
        notes = trial.notes if trial else {}
        # The machine may need one of these services to become healthy.
        if error := program.failed_service():
            program.reject(error)
        if not context.is_healthy:
            if notes.get("was_healthy") and seconds > START_SECONDS:
                program.reject(f"the machine did not become healthy again: {context.problem}")
            if notes.get("was_healthy") or seconds < SURVIVAL_SECONDS:
                return
        passed = frozenset(check for check in Check if check in notes.get("passed", ()))
        check = guard.Guard(context.machine.name, passed, notes.get("token", ""))
        if trial and check.has_pods:
            with suppress(CloudError):
                note(context, trial.request, "testing whether applications still work with the new agent")
        if error := check.failure(context):
            program.reject(error)
        program.confirm()
        context.log(self.name, f"the program {program.running[:12]} has passed its trial")

    @staticmethod
    def _finish(context: Context) -> None:
        """Record the result of the last trial, and let the next machine go ahead."""
        trial = context.program.last_trial
        if trial is not None:
            if trial.request and (message := context.program.failure(trial.request)):
                failure = Failure(revision=trial.request, machine=context.machine.name, message=message)
                update_progress(context, trial.request, lambda old: {"failure": old.failure or failure})
            elif Check.PODS in trial.notes.get("passed", ()):
                update_progress(context, trial.request, lambda _: {"is_program_checked": True})
            context.lock.release_inherited(PURPOSE)
            context.program.mark_reported()
        context.is_updating = False


def reason_to_wait(context: Context, progress: Progress) -> str:
    """Return why this machine must not restart its agent now, or an empty string.

    An unhealthy machine never waits. The new program, or the settings that follow it, may be the repair that all
    machines need, also before they can be replaced.
    """
    if not context.is_healthy:
        return ""
    if context.cloud.instance().is_outdated:
        return "its replacement brings the new agent"
    if context.machine.role is not Role.MASTER and progress.failure is None and not progress.count(Role.MASTER):
        return "a control plane node goes first"
    if context.machine.role is Role.BALANCER and progress.failure is None:
        # The workers wait only for the control plane, so they update at the same time as the load balancers.
        stack = size.read(context.cloud)
        if stack and not progress.workers_done and progress.count(Role.MASTER) < stack.masters:
            return "the control plane nodes go first"
    return other_machines.describe_blocking(context)
