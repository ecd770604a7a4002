"""The `configuration` step: boot with the working cluster configuration, and apply new revisions in place.

A background thread follows the rollout. The change itself runs in the agent's main loop, so that no other step repairs
or replaces the parts that are restarting.
"""

import time
from contextlib import suppress
from typing import Final

from kube_ha.node.base import codes, released_sentences, size
from kube_ha.node.base.background import Background
from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.machine import Machine, Role
from kube_ha.node.base.step import Context, Step
from kube_ha.node.configuration import (
    DESIRED,
    RECONFIGURING,
    Configuration,
    Failure,
    Part,
    Progress,
    leadership,
    parts,
    pressure,
    state,
    trial,
    workers,
)
from kube_ha.node.configuration.readiness import reason_to_wait
from kube_ha.node.configuration.shared import (
    note,
    read_configuration,
    read_progress,
    update_progress,
    working_configuration,
)
from kube_ha.node.configuration.state import State
from kube_ha.node.configuration.worker_guard import WorkerGuard
from kube_ha.node.etcd import etcd
from kube_ha.node.etcd.lock import LockedError
from kube_ha.node.etcd.member import cluster
from kube_ha.node.healing.rolling import PURPOSE as REPLACEMENT
from kube_ha.node.kubernetes import containerd, host_configuration, kubelet, phases
from kube_ha.node.kubernetes.api.kubectl import KubectlError, ReadError
from kube_ha.node.kubernetes.static_pods import ELECTED
from kube_ha.node.verify import guard

PURPOSE: Final = "configuration"
REJECTED: Final = "configuration-rejected"
LOCK_SECONDS: Final = 60.0
BUSY_SECONDS: Final = 1.0
MOVING_SECONDS: Final = 0.3
"""Interval between checks of a rollout that has just made progress."""
HAND_OFF_SECONDS: Final = 10.0
"""Time after another machine's progress during which this machine checks for its turn at once."""
IDLE_SECONDS: Final = 4.0
"""Interval between checks for a new revision. Each check is a billed request."""
REVIEW_SECONDS: Final = 60.0
"""Interval between checks of a finished rollout, which find workers that booted with another revision."""
BOOT_SECONDS: Final = 120.0
"""Time after which a machine that has not finished booting tries a new revision anyway, which may be the repair."""
MAX_INTERRUPTIONS: Final = 3
"""Number of attempts in a row that may end in a crash or a power failure, before the revision counts as the cause."""
UNITS: Final = {Part.ETCD: etcd.UNIT, Part.CONTAINERD: containerd.UNIT, Part.KUBELET: kubelet.UNIT}


class Configure(Step):
    name = "configuration"

    def __init__(self, apply: trial.Apply = parts.apply) -> None:
        self._apply = apply
        self._background: Background | None = None
        self._started_at = time.monotonic()
        self._pending = False
        self._finished: tuple[str, float] = ("", 0.0)
        """The last revision whose rollout has ended, and when that was checked."""
        self._progress: tuple[Progress | None, float] = (None, 0.0)
        """The last progress that was read, and when it changed."""
        self._worker_guard = WorkerGuard("")

    def applies(self, machine: Machine) -> bool:
        return machine.role is not Role.BALANCER

    def run(self, context: Context) -> None:
        self.restore(context)
        self._background = self._background or Background(
            context, self.name, lambda: time.sleep(self._pause() if self.follow(context) else IDLE_SECONDS), 0.1
        )
        self._background.start()

    @property
    def _is_moving(self) -> bool:
        return time.monotonic() - self._progress[1] < HAND_OFF_SECONDS

    def _pause(self) -> float:
        return MOVING_SECONDS if self._is_moving else BUSY_SECONDS

    def restore(self, context: Context) -> None:
        """Use the working configuration, and undo a change that a crash or a power failure interrupted."""
        saved = state.load(context) or State(working=working_configuration(context))
        trial.switch(context, saved.working)
        if context.machine.role is Role.MASTER:
            host_configuration.forget_old_policies(context.paths.root)
            if context.machine.platform.has_ecr:
                host_configuration.enable_ecr(context.paths.root)
        if Part.ETCD in saved.touched:
            cluster(context).reconfigure()
        # The `kubernetes` step rewrites the static pods.
        for part in saved.touched:
            if part in UNITS:
                context.services.restart(UNITS[part], wait=False)
        state.save(context, State(working=saved.working, failure=saved.failure))
        if not context.machine.carries_member:
            # On other machines, the `etcd` step does this.
            with suppress(CloudError):
                context.lock.release_stale(REPLACEMENT)

    def follow(self, context: Context) -> bool:
        """Take part in the rollout of the desired revision. Return whether the rollout is in progress."""
        # Other steps report a bucket or an API server that does not respond.
        with suppress(CloudError, ReadError, KubectlError):
            desired = read_configuration(context, DESIRED)
            context.desired_revision = desired.revision if desired else ""
            if desired is None:
                return False
            revision, (finished, checked_at) = desired.revision, self._finished
            if revision == finished and time.monotonic() - checked_at < REVIEW_SECONDS:
                return False
            progress = report(context, revision)
            self._pending = target(context, desired, progress) is not None
            if progress != self._progress[0]:
                self._progress = (progress, time.monotonic())
            # The main loop checks the other machines, which costs more than reading the lock.
            if self._pending and self._is_moving and not context.lock.is_taken():
                context.wake.set()
            if self._worker_guard.revision != revision:
                self._worker_guard = WorkerGuard(revision)
            if self._pending or not advance_workers(context, revision, progress, self._worker_guard):
                return True
            self._finished = (revision, time.monotonic())
        return False

    def tick(self, context: Context) -> str | None:
        if self._pending and (context.booted or time.monotonic() - self._started_at > BOOT_SECONDS):
            self._pending = False
            with suppress(CloudError, LockedError):
                self._change(context)
        return None

    def _change(self, context: Context) -> None:
        if (desired := read_configuration(context, DESIRED)) is None:
            return
        revision = desired.revision
        if (new := target(context, desired, read_progress(context, revision))) is None:
            return
        changed = context.configuration.changed_parts(new, context.machine)
        if not changed:
            trial.attempt(context, new, self._apply)
            report(context, revision)
            return
        if reason := reason_to_wait(context, changed):
            note(context, revision, f"{released_sentences.WAITING}, because {reason}", stage=codes.WAITING)
            return
        with context.lock.hold_while_alive(PURPOSE, LOCK_SECONDS):
            check = self._check_before(context, revision) if new is desired else None
            # The previous holder may have rejected the revision, or left a machine unhealthy.
            if target(context, desired, read_progress(context, revision)) != new or reason_to_wait(context, changed):
                return
            if new is not desired or begin_attempt(context, revision):
                self._attempt(context, revision, new, changed, check)

    @staticmethod
    def _check_before(context: Context, revision: str) -> guard.Guard | None:
        """Run the application checks, if this is the first control plane node that tries the revision."""
        progress = read_progress(context, revision)
        if context.machine.role is not Role.MASTER or progress.is_checked or progress.failure is not None:
            return None
        note(context, revision, "testing which application checks pass before the change")
        check = guard.before(context, context.machine.name)
        update_progress(context, revision, lambda old: refusal(context, old))
        return check

    def _attempt(
        self, context: Context, revision: str, new: Configuration, changed: list[Part], check: guard.Guard | None
    ) -> None:
        def run_checks() -> str | None:
            if check is None:
                return None
            with suppress(CloudError):
                note(
                    context, revision, f"{message}: testing whether applications still work", stage=codes.RECONFIGURING
                )
            if check.has_pods:
                leadership.take(context, [part for part in changed if part in ELECTED])
            return check.failure(context)

        message = f"{RECONFIGURING} {', '.join(changed)}"
        note(context, revision, message, stage=codes.RECONFIGURING)
        context.reconfiguring = True
        try:
            context.announce(self.name, message)
            failure = trial.attempt(context, new, self._apply, run_checks)
            if context.configuration.revision != revision:
                pressure.clear(context, self._apply)
        finally:
            context.reconfiguring = False
        phases.mark_current(context)
        outcome = f"rejected it and rolled back. {failure.message}" if failure else "applied it"
        context.log(self.name, f"tried revision {new.revision or 'default'}, {outcome}")
        report(context, revision)
        # If this node could run no pod, the next node runs the checks.
        is_checked = check is not None and check.has_pods
        update_progress(context, revision, lambda old: {"unfinished": 0, "is_checked": old.is_checked or is_checked})


def refusal(context: Context, old: Progress) -> dict[str, object]:
    return {"refusal": context.warnings.get(codes.CHECKS_REFUSED, old.refusal)}


def begin_attempt(context: Context, revision: str) -> bool:
    """Count this machine's attempt, or reject a revision that keeps crashing machines. Return whether to go ahead."""
    message = f"machines or their agents failed {MAX_INTERRUPTIONS} times while they applied these settings"
    failure = Failure(revision=revision, machine=context.machine.name, message=message)

    def changes(old: Progress) -> dict[str, object]:
        return {"failure": failure} if old.unfinished >= MAX_INTERRUPTIONS else {"unfinished": old.unfinished + 1}

    return update_progress(context, revision, changes).failure is None


def target(context: Context, desired: Configuration, progress: Progress) -> Configuration | None:
    """Return the configuration that this machine must switch to, or None.

    If any machine has rejected the desired revision, the machines that already run it return to the working one.
    """
    saved = state.load(context)
    if saved is None or saved.touched or context.is_updating:
        return None
    new = desired
    is_open = progress.failure is None and not progress.workers_done
    if is_open and desired.program not in ("", context.program.running):
        # The `program` step goes first, because only the new agent may know all of these settings.
        return None
    if progress.failure is not None:
        if saved.working.revision != desired.revision:
            return None
        new = working_configuration(context)
    is_rejected = saved.failure is not None and saved.failure.revision == new.revision
    return None if is_rejected or new.revision == saved.working.revision else new


def report(context: Context, revision: str) -> Progress:
    """Record this machine's result for a revision in the bucket, and return the progress of all machines."""
    saved, name = state.load(context), context.machine.name

    def changes(old: Progress) -> dict[str, object]:
        if saved is None or saved.touched:
            return {}
        if saved.working.revision == revision:
            return old.with_applied(name, context.machine.role)
        applied = {machine: role for machine, role in old.applied.items() if machine != name}
        own_failure = saved.failure if saved.failure and saved.failure.revision == revision else None
        return {"applied": applied, "failure": old.failure or own_failure}

    progress = update_progress(context, revision, changes)
    if progress.failure is None:
        context.warnings.pop(REJECTED, None)
    else:
        context.warnings[REJECTED] = f"{progress.failure.machine} rejected the new settings. {progress.failure.message}"
    return progress


def advance_workers(
    context: Context, revision: str, progress: Progress, worker_guard: WorkerGuard | None = None
) -> bool:
    """Bring the workers to this node's configuration once the control plane is done. Return whether all is done."""
    machine = context.machine
    if machine.role is not Role.MASTER:
        return True
    if progress.failure is None:
        masters = stack.masters if (stack := size.read(context.cloud)) else machine.kubernetes.masters
        members = len(stack.members or ()) if stack else len(machine.etcd.members)
        is_done = progress.control_plane_done(masters, 0 if machine.carries_member else members)
        if not is_done or machine.name not in progress.applied:
            return False
    if progress.failure is not None or progress.workers_done or worker_guard is None:
        plan = workers.advance(context)
    elif machine.name == min(name for name, role in progress.applied.items() if role is Role.MASTER):
        plan = worker_guard.advance(context)
    else:
        return False
    if progress.failure is not None:
        return not plan.pending
    if plan.failure is not None:
        failure = Failure(revision=revision, machine=plan.failure[0], message=plan.failure[1])
        update_progress(context, revision, lambda old: {"failure": old.failure or failure})
    elif plan.pending:
        note(context, revision, f"{len(plan.pending)} left, next is {plan.pending[0]}", "workers")
    else:
        update_progress(context, revision, lambda old: {"workers_done": True, **refusal(context, old)})
    return plan.failure is None and not plan.pending
