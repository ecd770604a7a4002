"""Replace the outdated workers of one network. The first new worker of each group must pass the application checks."""

import subprocess
import threading
import time
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

from kube_ha.local.clients.faults import MACHINE_PATH, enter
from kube_ha.local.cloud.rolling import is_outdated, next_outdated
from kube_ha.local.cloud.specs import MASTER
from kube_ha.local.cloud.view import MachineView
from kube_ha.node.base import codes
from kube_ha.node.base.messages import describe_error, printable
from kube_ha.node.healing.heartbeat import Report
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.kubernetes.api.kubectl import KUBECONFIG
from kube_ha.node.verify import roll_state
from kube_ha.node.verify.worker_checks import WorkerChecks

RETRY_SECONDS: Final = 30.0


class WorkerUpdate:
    def __init__(self, replace: Callable[[str], None], skipped_checks: Callable[[], Collection[str]]) -> None:
        self._replace, self._skipped_checks = replace, skipped_checks
        self._tested: dict[str, str] = {}
        """Maps each group to the template for which a worker was last chosen for the checks."""
        self.checks: dict[str, Report] = {}
        """Maps the worker that must still pass the checks to their state."""
        self.thread: threading.Thread | None = None
        self._retry_at = 0.0

    def advance(self, views: Sequence[MachineView]) -> None:
        """Take the next step. The checks run in a thread."""
        if self.thread and self.thread.is_alive():
            return
        following = {view.machine: view for view in views}.get(next_outdated(views) or "")
        first = next((view for view in views if view.machine in self.checks), None)
        if first and not is_outdated(first):
            if first.ready and time.monotonic() >= self._retry_at:
                self._start(self._test, first, views)
        elif following:
            view = first or following
            if first or (view.ready and self._tested.get(view.group) != view.desired_template):
                self._tested[view.group] = view.desired_template
                self._start(self._record, view, views)
            else:
                self._replace(view.machine)

    def _start(
        self, work: Callable[[WorkerChecks, str], None], worker: MachineView, views: Sequence[MachineView]
    ) -> None:
        init_pid = next((view.init_pid for view in views if view.role == MASTER and view.ready and not view.cuts), None)
        # A local worker with the user's network plugin is ready before its Node is, so the checks must wait for it.
        checks = WorkerChecks(partial(kubectl, init_pid), self._skipped_checks(), own_network=True)
        self.thread = threading.Thread(target=work, args=(checks, worker.machine), daemon=True)
        self.thread.start()

    def _record(self, checks: WorkerChecks, worker: str) -> None:
        # Only a check that passed before the update can stop it.
        with suppress(ApiError):
            checks.before_update(worker)
            self.checks, self._retry_at = {worker: _report(codes.CHECKS_PENDING, roll_state.PENDING_TEXT)}, 0.0
        self._replace(worker)

    def _test(self, checks: WorkerChecks, worker: str) -> None:
        with suppress(ApiError):
            failure = checks.failure(worker)
            self.checks = {worker: _report(codes.CHECKS_FAILED, roll_state.failure_text(failure))} if failure else {}
        self._retry_at = time.monotonic() + RETRY_SECONDS


def _report(code: str, message: str) -> Report:
    return Report(ready=True, phase="ready", message=printable(message), codes=(code,))


def kubectl(init_pid: int | None, *arguments: str, stdin: str | None = None) -> str:
    """Run kubectl on the control plane node with this init process."""
    if init_pid is None:
        raise ApiError("no control plane node is ready")
    program = ("env", "-i", "HOME=/root", f"PATH={MACHINE_PATH}", "kubectl", f"--kubeconfig=/{KUBECONFIG}")
    try:
        result = subprocess.run(
            enter(init_pid, *program, *arguments),
            input=stdin or "",
            capture_output=True,
            text=True,
            errors="replace",
            timeout=60,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise ApiError(describe_error(error)) from None
    if result.returncode != 0:
        raise ApiError(result.stderr.strip())
    return result.stdout
