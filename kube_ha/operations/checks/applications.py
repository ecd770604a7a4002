"""Test a cluster as an application uses it."""

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from kube_ha.control_plane.verification import target_for
from kube_ha.local.linux.processors import Ticks, describe_high_usage, scale_timeout
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.verify.guard import describe_refused
from kube_ha.node.verify.results import Check, Outcome, Result
from kube_ha.node.verify.run import Verification
from kube_ha.node.verify.target import Target
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import PostponedError, RefusedError
from kube_ha.operations.cluster import Cluster
from kube_ha.toolchain.progress import warn


@dataclass(frozen=True)
class Report:
    """The outcome of a run. The field names are the keys of `--json`."""

    passed: bool
    seconds: float
    nodes: int
    tested_nodes: Sequence[str]
    results: Sequence[Result]
    left_behind: Sequence[str]
    host_cpu_usage: float | None = None
    """CPU usage during the checks, from 0 to 1, if the machines run on this host."""


def run_checks(
    kubectl: Kubectl,
    target: Target,
    progress: Callable[[str], None],
    *,
    waits: bool = True,
    on_result: Callable[[Report], None] = lambda _: None,
) -> Report:
    """Run the checks and call `on_result`. Then wait until the test's disk is gone, or with `waits` all its objects.

    Raises `RefusedError`.
    """
    try:
        target = replace(target, patience_seconds=scale_timeout(target.patience_seconds))
    except ValueError as error:
        raise RefusedError(str(error)) from None
    started, verification = time.monotonic(), Verification(kubectl, target, progress)
    ticks = Ticks.now() if target.is_on_this_host else None
    try:
        results = verification.run()
    except ApiError as error:
        # The timeout factor does not apply to a single request.
        high_usage = describe_high_usage(_usage_since(ticks) or 0, can_wait_longer=False)
        raise RefusedError(f"cannot test the cluster: {error}. Check `kube-ha status`\n{high_usage}".rstrip()) from None
    except KeyboardInterrupt:
        if waits and (left := verification.await_deletion()):
            warn(describe_left_behind(left))
        raise
    seconds = round(time.monotonic() - started, 1)
    tested = [r.node for r in results if r.check is Check.PODS and r.outcome is not Outcome.NOT_APPLICABLE]
    passed = all(result.outcome is not Outcome.FAILED for result in results)
    on_result(report := Report(passed, seconds, verification.node_count, tested, results, [], _usage_since(ticks)))
    return replace(report, left_behind=verification.await_deletion() if waits else verification.await_disk())


def _usage_since(ticks: Ticks | None) -> float | None:
    return round(Ticks.now().usage_since(ticks), 2) if ticks else None


def describe_left_behind(names: Sequence[str]) -> str:
    return f"the test's objects are not deleted yet. Check them with `kubectl describe {' '.join(names)}`"


def failure_lines(results: Sequence[Result]) -> Iterator[str]:
    for result in results:
        if result.outcome is Outcome.FAILED:
            yield f"problem: {result.describe()}"
            yield f"  next: {result.next_step}"


def conclusion(report: Report) -> str:
    scope = f"on {len(report.tested_nodes)} of {report.nodes} nodes, in {report.seconds:.0f} s"
    if not report.passed:
        return f"applications do not work: tested {scope}\n{describe_high_usage(report.host_cpu_usage or 0)}".rstrip()
    outcome = f"applications work: tested {scope}" if report.tested_nodes else "no node may run a test pod"
    return "; ".join(filter(None, [outcome, describe_refused(report.results)]))


def require_working(cluster: Cluster) -> str:
    """Run the checks at the end of an update, and return their conclusion. Raise `RefusedError` if one fails."""
    if cluster.saved and not cluster.settings.wait_for_machines:
        raise PostponedError("machines may still be changing, because waitForMachines is false. Run `kube-ha verify`")
    with cluster.kubectl() as kubectl:
        excluded = dict.fromkeys(cluster.absent_workers(), "the worker does not respond")
        target = replace(target_for(cluster.settings), excluded=excluded)
        report = run_checks(kubectl, target, lambda _: None, waits=False)
    if not report.passed:
        raise RefusedError("\n".join([f"the cluster runs, but {conclusion(report)}", *failure_lines(report.results)]))
    return "; ".join([conclusion(report), *([describe_left_behind(report.left_behind)] if report.left_behind else [])])
