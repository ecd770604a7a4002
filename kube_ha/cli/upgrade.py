"""`kube-ha upgrade`: upgrades or downgrades Kubernetes after preflight checks and a verified snapshot."""

import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from kube_ha.cli import check, cloud_commands, configuration, snapshots, upgrade_checks
from kube_ha.cli.engine import Engine
from kube_ha.cli.finding import Finding
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.object_store import memory
from kube_ha.cli.refused import RefusedError
from kube_ha.cli.up import up
from kube_ha.cli.upgrade_roll import choose, progress, roll, ways
from kube_ha.cli.upgrade_state import Running, Told, involved, origin, running, unfinished
from kube_ha.cli.way_in import administrator
from kube_ha.node.etcd.snapshots import RequestKind
from kube_ha.releases import RELEASES
from kube_ha.settings.kubernetes_version import UNCHECKED, VERSION, minor, out_of_reach
from kube_ha.settings.stack import NAMESPACE, SettingsError, load
from kube_ha.toolchain.progress import console, say


class StaysError(RefusedError):
    """The preflight checks found a problem that blocks the upgrade."""


def upgrade(engine: Engine, to: str) -> int:
    """Change the Kubernetes version to `to`, or list the available versions if `to` is empty.

    Raises:
        RefusedError: The version is invalid, or a check failed. Nothing was changed.
        EngineError: A machine did not become ready with the new version.
    """
    desired = Told.of(engine)
    if desired.managed:
        return of_cloud(engine, to)
    actual = look(engine, desired)
    if not to:
        show(engine, desired, actual)
        return 0
    target = accepted(engine, to)
    previous = origin(desired, actual, target)
    if unfinished(desired, actual):
        if target not in {wanted(engine, desired), *involved(desired, actual)}:
            raise RefusedError(f"--to {to}: {on_its_way(engine, desired, actual)}")
        say("resuming the upgrade in progress, without new checks or a new snapshot")
    elif target == previous:
        if wanted(engine, desired) != target:
            choose(engine, target)
        console.print(f"stack {engine.stack} already runs Kubernetes {target}")
        return 0
    elif reason := out_of_reach(target, desired.before, managed=False):
        raise RefusedError(f"--to {to}: got {reason}")
    else:
        judge(engine, desired, actual, target)
        save(engine)
    return roll(engine, target, previous)


def look(engine: Engine, told: Told) -> Running:
    """Return the nodes' versions. If the API is down during an unfinished upgrade, return an empty result.

    Raises:
        RefusedError: The API is unreachable and no upgrade is in progress.
    """
    try:
        return running(engine)
    except RefusedError:
        empty = Running.of([])
        if not unfinished(told, empty):
            raise
        return empty


def show(engine: Engine, told: Told, now: Running) -> None:
    if unfinished(told, now):
        say(f"stack {engine.stack}: {on_its_way(engine, told, now)}")
        return
    machines = f"control plane nodes: {len(now.control_plane)}, workers: {len(now.grouped) + len(now.others)}"
    say(f"stack {engine.stack} runs Kubernetes {told.control_plane} ({machines}). Available versions:")
    for release in RELEASES:
        if release.kubernetes != told.control_plane and not out_of_reach(
            release.kubernetes, told.before, managed=False
        ):
            say(f"  {release.kubernetes}: kube-ha upgrade --stack {engine.stack} --to {release.kubernetes}")


def wanted(engine: Engine, told: Told) -> str:
    """Return the version in the stack file, or the deployed control plane version if the file sets none."""
    settings = configuration.settings(engine)
    return settings.kubernetes_version if "kubernetes_version" in settings.model_fields_set else told.control_plane


def on_its_way(engine: Engine, told: Told, now: Running) -> str:
    """Describe the progress of an unfinished upgrade, and how to resume it or roll it back."""
    target = wanted(engine, told)
    advice = ways(engine.stack, target, origin(told, now, target))
    return f"an upgrade to {target} is in progress ({progress(told, now)}). {advice}"


def accepted(engine: Engine, to: str) -> str:
    """Validate and normalize `--to` as the stack's settings would. Raise `RefusedError` if it is invalid."""
    config = {f"{NAMESPACE}:{key}": value for key, value in configuration.of(engine, NAMESPACE).items()}
    try:
        return load({**config, f"{NAMESPACE}:{VERSION}": to}).kubernetes_version
    except SettingsError as error:
        raise RefusedError(f"--to {to}: {error}") from None


def judge(engine: Engine, told: Told, now: Running, target: str) -> None:
    storage = memory(engine)
    with administrator(engine) as kubectl:
        findings = [
            *upgrade_checks.of_changes(storage, told.declared),
            *upgrade_checks.of_agents(kubectl, now.control_plane, len(told.declared["masters"])),
            *upgrade_checks.of_others(now.others, target),
            *upgrade_checks.of_cluster(kubectl, target, len(now.control_plane), drains=bool(now.grouped)),
        ]
    refuse(engine, findings, told.control_plane, target)


def refuse(engine: Engine, found: Sequence[Finding], now: str, target: str) -> None:
    if not found:
        say(f"stack {engine.stack}: all checks for Kubernetes {target} passed")
        return
    if check.tell(engine.stack, list(found)) != 0:
        raise StaysError(
            f"stack {engine.stack} was not changed and still runs {now}. Fix the problems above. To skip the"
            f" checks and the snapshot, set {NAMESPACE}:{VERSION} to {target} and {UNCHECKED}"
        )


def save(engine: Engine) -> None:
    """Take a snapshot and test that it can be restored. Raise `RefusedError` if either fails."""
    storage = memory(engine)
    console.print("requesting a snapshot …")
    name = str(snapshots.asked(storage, RequestKind.SNAPSHOT).snapshot)
    if snapshots.prove(storage, name) != 0:
        raise RefusedError(f"nothing was changed: snapshot {name} failed its restore test. See docs/snapshots.md")


def of_cloud(engine: Engine, to: str) -> int:
    """Upgrade a managed control plane, or print the next version if `to` is empty.

    Raises:
        RefusedError: A check failed and nothing was changed, or a GKE node pool could not be upgraded.
    """
    if not to:
        with managed(engine) as (_, current):
            major, number = minor(current)
        command = f"kube-ha upgrade --stack {engine.stack} --to {major}.{number + 1}"
        say(f"stack {engine.stack} runs Kubernetes {current}. To upgrade to the next version, run `{command}`")
        return 0
    target = accepted(engine, to)
    judge_managed(engine, target)
    choose(engine, target)
    status = up(engine)
    cloud_commands.of(configuration.settings(engine).cloud).finish_upgrade(engine, target)
    return status


def judge_managed(engine: Engine, target: str, *, by_hand: bool = False) -> None:
    """Run the preflight checks for a managed cluster. Raise `UpgradeBlockedError` if they find a problem.

    With `by_hand`, the version comes from an edited stack file and may equal the running version.
    """
    with managed(engine) as (kubectl, current):
        if reason := out_of_reach(target, {VERSION: current}, managed=True):
            label = f"{NAMESPACE}:{VERSION}" if by_hand else f"--to {target}"
            raise StaysError(f"{label}: got {reason}")
        if not by_hand or target != current:
            refuse(engine, list(upgrade_checks.of_cluster(kubectl, target, 1, drains=True)), current, target)


@contextmanager
def managed(engine: Engine) -> Iterator[tuple[Kubectl, str]]:
    """Yield a kubectl for a managed cluster, and its minor version. Raise `RefusedError` if it is unreachable."""
    remote = cloud_commands.of(configuration.settings(engine).cloud).remote_kubectl(engine)
    with remote or administrator(engine) as kubectl:
        major, number = minor(json.loads(kubectl.run("get", "--raw=/version"))["gitVersion"].removeprefix("v"))
        yield kubectl, f"{major}.{number}"
