"""Runs `kube-ha up` once or twice until all machines run a new Kubernetes version, and reports the progress."""

import math
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack, suppress
from typing import Any, Final

from kube_ha.cli.access.api_access import admin_kubectl
from kube_ha.cli.base.engine import Engine, EngineError
from kube_ha.cli.checks import verify
from kube_ha.cli.stack.up import up
from kube_ha.cli.upgrades.upgrade_state import DesiredVersions, absent_workers, fetch_node_versions
from kube_ha.node.base import codes, released_sentences
from kube_ha.node.verify import roll_state
from kube_ha.node.verify.results import Result, regressions
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.upgrades.upgrade_state import NodeVersions
from kube_ha.settings.stack import NAMESPACE
from kube_ha.settings.versions.kubernetes_version import CHECKS, VERSION
from kube_ha.toolchain.progress import print_info

STEPS: Final = 2
"""Maximum number of Pulumi updates in one Kubernetes upgrade.

The control plane and the worker groups may each need their own update.
"""
STALL_SECONDS: Final = 1200.0
"""How long an upgrade may make no progress before the command fails.

A worker has 10 minutes to drain, and its replacement needs several more minutes to boot.
"""
POLL_SECONDS: Final = 5.0


def set_version(engine: Engine, version: str) -> None:
    """Write the Kubernetes version to the stack file.

    Also set an environment variable that makes the following Pulumi updates skip their preflight checks. `kube-ha
    upgrade` runs those checks itself.
    """
    engine.env[CHECKS] = "no"
    engine.read("config", "set", f"{NAMESPACE}:{VERSION}", version, "--stack", engine.stack)


def roll_out(engine: Engine, target: str, previous: str) -> int:
    """Replace every machine with one that runs `target`. `previous` is the version to roll back to.

    Raises:
        EngineError: An update failed or a machine did not become ready. The message explains how to resume or roll
            back.
    """
    before = results_before(engine)
    set_version(engine, target)
    try:
        await_first_step(engine, DesiredVersions.from_state(engine), target)
        for _ in range(STEPS):
            up(engine)
            desired = DesiredVersions.from_state(engine)
            actual = await_machines(engine, desired, lambda actual, desired: not actual.remaining(desired))
            require_no_regression(engine, before)
            if desired.control_plane == desired.workers == target:
                break
    except (EngineError, RefusedError) as error:
        raise EngineError(
            f"{error}\nThe remaining machines keep their current version."
            f" {recovery_hint(engine.stack, target, previous)}"
        ) from None
    except KeyboardInterrupt:
        print_info(
            "\nA machine replacement that has already started will continue."
            f" {recovery_hint(engine.stack, target, previous)}"
        )
        raise
    print_info(f"all machines run {target}. Commit the changed file stacks/Pulumi.{engine.stack}.yaml")
    if others := [f"{name} ({version})" for name, version in actual.ungrouped.items() if version != target]:
        print_info(
            f"these workers were not upgraded, because they are not in a worker group: {', '.join(others)}."
            " Replace them yourself with `kube-ha worker`"
        )
    return 0


def application_results(engine: Engine) -> Sequence[Result]:
    with verify.open_kubectl(engine) as kubectl:
        return verify.test(kubectl, verify.stack_target(engine), waits=False).results


def results_before(engine: Engine) -> Sequence[Result]:
    """Return the results of the application checks, or none if the API is down. The update may be the repair."""
    with suppress(RefusedError):
        return application_results(engine)
    return ()


def require_no_regression(engine: Engine, before: Sequence[Result]) -> None:
    """Raise `EngineError` if an application check passed before the upgrade, and fails now.

    The agents test only the first control plane node. The add-ons and the workers change later.
    """
    if before and (failures := regressions(before, application_results(engine))):
        raise EngineError("\n".join(["the upgrade has broken applications:", *verify.failure_lines(failures)]))


def require_not_stopped(nodes: Iterable[Mapping[str, Any]]) -> None:
    """Raise `EngineError` if an agent reports in its Node's conditions that its checks have stopped the update."""
    for node in nodes:
        for condition in node.get("status", {}).get("conditions", ()):
            message = condition.get("message", "")
            has_stopped = condition.get("reason") == roll_state.CONDITION_REASON
            if has_stopped or codes.CHECKS_FAILED in released_sentences.codes_in(message):
                raise EngineError(f"{node['metadata']['name']}: {message}")


def await_first_step(engine: Engine, desired: DesiredVersions, target: str) -> None:
    """Wait for the first half of an upgrade to finish, if an earlier run started it.

    An upgrade replaces the control plane nodes first, and the workers second. A rollback uses the opposite order. The
    cloud does not enforce this order, because it replaces each machine group independently.

    Raises:
        EngineError: The wait timed out.
    """
    if desired.control_plane == desired.workers:
        return
    if desired.control_plane == desired.saved[VERSION] == target:
        await_machines(
            engine,
            desired,
            lambda actual, desired: not actual.missing(desired) and all_have(actual.control_plane, target),
        )
    elif desired.workers == target:
        # Skip the wait if the API is down, because the rollback is what brings the API back.
        with suppress(RefusedError):
            if not all_have(fetch_node_versions(engine).grouped, target):
                await_machines(engine, desired, lambda actual, _: all_have(actual.grouped, target))


def all_have(machines: Mapping[str, str], version: str) -> bool:
    return set(machines.values()) <= {version}


def await_machines(
    engine: Engine, desired: DesiredVersions, done: Callable[[NodeVersions, DesiredVersions], bool]
) -> NodeVersions:
    """Poll the nodes' Kubernetes versions until `done` returns True for them, and return those versions.

    A local stack normally needs no wait, because `kube-ha up` has already waited for its machines.

    Raises:
        EngineError: There was no progress for `STALL_SECONDS`.
    """
    last_printed, last_progress = "", time.monotonic()
    finished: set[str] = set()
    fewest, absent = math.inf, absent_workers(engine)
    with ExitStack() as exit_stack:
        kubectl = None
        while True:
            actual = None
            try:
                kubectl = kubectl or exit_stack.enter_context(admin_kubectl(engine))
                listed = kubectl.get("nodes")["items"]
                actual = NodeVersions.from_nodes(listed, absent)
            except RefusedError as error:
                # The tunnel may run through the machine that is being replaced.
                status = str(error)
            else:
                status = describe_progress(desired, actual)
                # A node of the other version is about to be replaced by a rollback.
                upgraded = {name for name, version in actual.control_plane.items() if version == desired.control_plane}
                require_not_stopped(node for node in listed if node["metadata"]["name"] in upgraded)
                # Machines that are replaced again and again without becoming ready do not count as progress.
                ready, behind = (
                    actual.stack_owned.keys() - actual.remaining(desired).keys(),
                    len(actual.outdated(desired)),
                )
                if not ready <= finished or behind < fewest:
                    finished, fewest, last_progress = finished | ready, min(behind, fewest), time.monotonic()
            if status != last_printed:
                print_info(f"  {status}")
                last_printed = status
            if actual and done(actual, desired):
                return actual
            if time.monotonic() - last_progress > STALL_SECONDS:
                raise EngineError(
                    f"the upgrade has made no progress for {STALL_SECONDS / 60:.0f} minutes ({status}). Check"
                    f" `kube-ha status --stack {engine.stack}`"
                )
            time.sleep(POLL_SECONDS)


def describe_progress(desired: DesiredVersions, actual: NodeVersions) -> str:
    remaining = actual.remaining(desired)
    finished = [f"{name} ({version})" for name, version in actual.stack_owned.items() if name not in remaining]
    waiting = [f"{name} ({reason})" for name, reason in remaining.items()]
    return f"done: {', '.join(finished) or 'none'}" + (f"; remaining: {', '.join(waiting)}" if waiting else "")


def recovery_hint(stack: str, target: str, previous: str) -> str:
    resume = f"To resume, run `kube-ha upgrade --stack {stack} --to {target}`"
    return (
        resume
        if previous == target
        else f"{resume}. To roll back, run `kube-ha upgrade --stack {stack} --to {previous}`"
    )
