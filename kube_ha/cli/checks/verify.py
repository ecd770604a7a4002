"""`kube-ha verify`: test a cluster as an application uses it. Other commands end with the same checks."""

import json
import signal
import sys
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, replace
from typing import Final

from kube_ha.cli.access.api_access import admin_kubectl
from kube_ha.cli.base import configuration
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.clouds import cloud_commands
from kube_ha.cli.status.assess import shorten
from kube_ha.control_plane.verification import target_for
from kube_ha.node.base.waiting import wait_until_empty
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.verify.results import Check, Outcome
from kube_ha.node.verify.target import Target
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError, UnreachableError
from kube_ha.operations.checks.applications import Report, conclusion, describe_left_behind, failure_lines, run_checks
from kube_ha.toolchain.progress import print_info, print_text, step, update_progress, warn

__all__ = ["conclusion", "failure_lines", "run_checks"]

HEARTBEAT_SECONDS: Final = 30.0
"""Time in which every running kubelet renews its Lease, also after it has had to reconnect."""


def summary_lines(report: Report) -> Iterator[str]:
    """Yield one line for each check."""
    for check in Check:
        if not (results := [result for result in report.results if result.check is check]):
            continue
        counts = Counter(result.outcome for result in results)
        outcome = next(
            o for o in (Outcome.FAILED, Outcome.NOT_RUN, Outcome.PASSED, Outcome.NOT_APPLICABLE) if counts[o]
        )
        matching = [result for result in results if result.outcome is outcome]
        note = shorten([result.node for result in matching if result.node])
        if outcome is Outcome.PASSED:
            note = f"{len(matching)} {'node' if len(matching) == 1 else 'nodes'}" if note else ""
        elif outcome is not Outcome.FAILED:
            note = f"{matching[0].detail} ({note})" if note else matching[0].detail
        yield f"{check:<19}{outcome:<16}{note}".rstrip()
    if report.tested_nodes:
        for result in report.results:
            if result.check is Check.PODS and result.outcome is Outcome.NOT_APPLICABLE and result.node:
                yield f"note: {result.node} was not tested: {result.detail}"


@contextmanager
def open_kubectl(engine: Engine) -> Iterator[Kubectl]:
    remote = cloud_commands.for_cloud(configuration.load_settings(engine).cloud).remote_kubectl(engine)
    with ExitStack() as stack:
        try:
            kubectl = stack.enter_context(remote or admin_kubectl(engine))
            if remote:
                kubectl.run("get", "--raw=/version")
        except RefusedError as error:
            raise UnreachableError(str(error)) from None
        yield kubectl


def stack_target(engine: Engine) -> Target:
    return target_for(configuration.load_settings(engine))


def test(kubectl: Kubectl, target: Target, *, waits: bool = True, prints: bool = False) -> Report:
    """Run the checks. If `prints` is set, print their results before waiting for the deletion of their objects."""
    with ExitStack() as steps:

        def on_result(report: Report) -> None:
            steps.close()
            if prints:
                print_text("\n".join([*summary_lines(report), *failure_lines(report.results), conclusion(report)]))
            if waits:
                steps.enter_context(step("deleting the test's objects"))

        steps.enter_context(step("application checks"))
        report = run_checks(kubectl, target, update_progress, waits=waits, on_result=on_result)
    if report.left_behind:
        warn(describe_left_behind(report.left_behind))
    return report


def verify(
    engine: Engine, *, node_names: Sequence[str], skipped: Sequence[Check], sample: int, image: str, as_json: bool
) -> int:
    target = stack_target(engine)
    # One more Node serves as the peer of a single named Node.
    size = max(len(node_names), 2) if node_names else sample
    target = replace(
        target, nodes=node_names, skipped={*target.skipped, *skipped}, sample=size, image=image or target.image
    )
    # A pipeline that cancels its job sends SIGTERM. The test's objects must be deleted then too.
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    with open_kubectl(engine) as kubectl:
        if node_names:
            require_nodes(kubectl, node_names)
        report = test(kubectl, target, prints=not as_json)
    if as_json:
        sys.stdout.write(json.dumps({"stack": engine.stack, **asdict(report)}, indent=2) + "\n")
    return 0 if report.passed else 1


def require_nodes(kubectl: Kubectl, names: Sequence[str]) -> None:
    known = [nodes.name(node) for node in kubectl.get("nodes")["items"]]
    if unknown := [name for name in names if name not in known]:
        raise RefusedError(f"--node {unknown[0]}: the cluster has no such Node. Choose from {shorten(known)}")


def conclude(engine: Engine, *, after_restore: bool = False, restored_revision: int | None = None) -> int:
    """End a command with the checks, and return its exit status."""
    absent = cloud_commands.for_cloud(configuration.load_settings(engine).cloud).absent_workers(engine)
    excluded = dict.fromkeys(absent, "the worker does not respond")
    if absent:
        warn(f"these workers do not respond, and are not tested: {shorten(sorted(absent))}")
    with open_kubectl(engine) as kubectl:
        if after_restore:
            excluded |= silent_nodes(kubectl, restored_revision)
        report = test(kubectl, replace(stack_target(engine), excluded=excluded), waits=False)
    print_info("\n".join([*failure_lines(report.results), conclusion(report)]))
    if not report.passed:
        print_info(f"After a repair, test again with `kube-ha verify --stack {engine.stack}`")
    return 0 if report.passed else 1


def silent_nodes(kubectl: Kubectl, restored_revision: int | None = None) -> Mapping[str, str]:
    """Return the Nodes whose kubelets do not report. Restored data can list machines that no longer exist as Ready.

    A Lease that was written after `restored_revision` has been renewed since the restore.
    """

    def renewals() -> dict[str, str]:
        leases = kubectl.get("leases", "--namespace=kube-node-lease")["items"]
        if restored_revision is not None:
            leases = [lease for lease in leases if int(lease["metadata"]["resourceVersion"]) <= restored_revision]
        return {lease["metadata"]["name"]: lease["spec"].get("renewTime", "") for lease in leases}

    first = renewals()
    with step("waiting for the nodes to reconnect"):
        silent = wait_until_empty(lambda: first.items() & (renewals() if first else {}).items(), HEARTBEAT_SECONDS, 1)
    if silent:
        warn(f"these Nodes have not reported since the restore: {shorten(sorted(name for name, _ in silent))}")
    return dict.fromkeys((name for name, _ in silent), "the node has not reported since the restore")
