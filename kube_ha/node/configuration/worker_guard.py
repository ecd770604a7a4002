"""Run the application checks on the first worker of each group that applies new settings."""

from dataclasses import replace

from kube_ha.node.base.step import Context
from kube_ha.node.configuration import workers
from kube_ha.node.verify import guard


class WorkerGuard:
    """The guarded rollout of one revision to the workers. Only one control plane node may run it."""

    def __init__(self, revision: str) -> None:
        self.revision = revision
        self._checked_groups: set[str] = set()
        self._open: tuple[guard.Guard, str] | None = None
        """The checks from before the change, and the group, of the worker that is being tested."""
        self._failure: tuple[str, str] | None = None

    def advance(self, context: Context) -> workers.Plan:
        """Take the next step of the rollout. Raises `ReadError` and `KubectlError`."""
        plan = workers.read_plan(context)
        if self._open is not None:
            check, group = self._open
            if check.node in plan.pending or plan.failure is not None:
                workers.ask(context, [name for name in plan.ask if name == check.node])
                return plan
            if (failure := check.failure(context)) is not None:
                self._failure = (check.node, failure)
            self._open = None
            self._checked_groups.add(group)
        if self._failure is not None:
            return workers.Plan(failure=self._failure)
        changes_only_labels = plan.have_defaults and context.configuration.keeps_worker_defaults
        if plan.ask and plan.group not in self._checked_groups and not changes_only_labels:
            plan = replace(plan, ask=plan.ask[:1])
            if (check := guard.before(context, plan.ask[0])).has_pods:
                self._open = (check, plan.group)
            else:
                self._checked_groups.add(plan.group)
        workers.ask(context, plan.ask)
        return plan
