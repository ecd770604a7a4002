"""`make upgrade`: another version of Kubernetes, up or back, after checks and a restore-tested snapshot."""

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
    """The checks found a problem."""


def upgrade(engine: Engine, to: str) -> int:
    """Go to a version of Kubernetes, or say which there are where `to` is empty; the exit status.

    Raises:
        RefusedError: it cannot, or may not now; nothing was changed.
        EngineError: a machine does not come back with the new version.
    """
    told = Told.of(engine)
    if told.managed:
        return of_cloud(engine, to)
    now = look(engine, told)
    if not to:
        show(engine, told, now)
        return 0
    target = accepted(engine, to)
    before = origin(told, now, target)
    if unfinished(told, now):
        if target not in {wanted(engine, told), *involved(told, now)}:
            raise RefusedError(f"TO={to}: {on_its_way(engine, told, now)}")
        say("an upgrade is under way: it goes on without checks and another snapshot")
    elif target == before:
        if wanted(engine, told) != target:
            choose(engine, target)
        console.print(f"stack {engine.stack} runs Kubernetes {target} already")
        return 0
    elif why := out_of_reach(target, told.before, managed=False):
        raise RefusedError(f"TO={to}: got {why}")
    else:
        judge(engine, told, now, target)
        save(engine)
    return roll(engine, target, before)


def look(engine: Engine, told: Told) -> Running:
    """The versions that machines run; nothing of a cluster whose API an unfinished upgrade has stopped.

    Raises:
        RefusedError: the API does not answer.
    """
    try:
        return running(engine)
    except RefusedError:
        nothing = Running.of([])
        if not unfinished(told, nothing):
            raise
        return nothing


def show(engine: Engine, told: Told, now: Running) -> None:
    """Say what the stack runs, and where it may go."""
    if unfinished(told, now):
        say(f"stack {engine.stack}: {on_its_way(engine, told, now)}")
        return
    machines = f"control plane nodes: {len(now.control_plane)}, workers: {len(now.grouped) + len(now.others)}"
    say(f"stack {engine.stack} runs Kubernetes {told.control_plane} ({machines}). It can go to")
    for one in RELEASES:
        if one.kubernetes != told.control_plane and not out_of_reach(one.kubernetes, told.before, managed=False):
            say(f"  {one.kubernetes}: make upgrade STACK={engine.stack} TO={one.kubernetes}")


def wanted(engine: Engine, told: Told) -> str:
    """The version that the stack's file names; else the one that control plane nodes were told to have."""
    settings = configuration.settings(engine)
    return settings.kubernetes_version if "kubernetes_version" in settings.model_fields_set else told.control_plane


def on_its_way(engine: Engine, told: Told, now: Running) -> str:
    """How far an upgrade is that is under way, and how to end it."""
    target = wanted(engine, told)
    ended = ways(engine.stack, target, origin(told, now, target))
    return f"an upgrade to {target} is under way. {progress(told, now)}. {ended}"


def accepted(engine: Engine, to: str) -> str:
    """The version that was typed, as the stack's settings take it. Raises `RefusedError`."""
    config = {f"{NAMESPACE}:{key}": value for key, value in configuration.of(engine, NAMESPACE).items()}
    try:
        return load({**config, f"{NAMESPACE}:{VERSION}": to}).kubernetes_version
    except SettingsError as error:
        raise RefusedError(f"TO={to}: {error}") from None


def judge(engine: Engine, told: Told, now: Running, target: str) -> None:
    """Raise `RefusedError` where something would stop the upgrade; each is said with its remedy."""
    known = memory(engine)
    with administrator(engine) as kubectl:
        found = [
            *upgrade_checks.of_changes(known, told.declared),
            *upgrade_checks.of_agents(kubectl, now.control_plane, len(told.declared["masters"])),
            *upgrade_checks.of_others(now.others, target),
            *upgrade_checks.of_cluster(kubectl, target, len(now.control_plane), drains=bool(now.grouped)),
        ]
    refuse(engine, found, told.control_plane, target)


def refuse(engine: Engine, found: Sequence[Finding], now: str, target: str) -> None:
    """Say what was found. Raises `StaysError` where it is a problem."""
    if not found:
        say(f"stack {engine.stack}: nothing stands in the way of {target}")
        return
    if check.tell(engine.stack, list(found)) != 0:
        raise StaysError(
            f"stack {engine.stack} stays with {now}. To go on without checks and a snapshot: {UNCHECKED}, with"
            f" {NAMESPACE}:{VERSION} at {target}"
        )


def save(engine: Engine) -> None:
    """Take a snapshot, and restore it as a test. Raises `RefusedError` where that fails."""
    known = memory(engine)
    console.print("asking for a snapshot …")
    name = str(snapshots.asked(known, RequestKind.SNAPSHOT).snapshot)
    if snapshots.prove(known, name) != 0:
        raise RefusedError(f"{name} cannot be restored: nothing was changed; see docs/snapshots.md")


def of_cloud(engine: Engine, to: str) -> int:
    """The same where the cloud runs the control plane, and upgrades it.

    Raises:
        RefusedError: it may not, and nothing was changed; or a node pool of GKE does not follow.
    """
    if not to:
        with managed(engine) as (_, now):
            major, number = minor(now)
        following = f"make upgrade STACK={engine.stack} TO={major}.{number + 1}"
        say(f"stack {engine.stack} runs Kubernetes {now}; the next one: {following}")
        return 0
    target = accepted(engine, to)
    judge_managed(engine, target)
    choose(engine, target)
    status = up(engine)
    cloud_commands.of(configuration.settings(engine).cloud).finish_upgrade(engine, target)
    return status


def judge_managed(engine: Engine, target: str, *, by_hand: bool = False) -> None:
    """Raise `StaysError` where something would stop it. A file that is edited `by_hand` may name what runs already."""
    with managed(engine) as (kubectl, now):
        if why := out_of_reach(target, {VERSION: now}, managed=True):
            given = f"{NAMESPACE}:{VERSION}" if by_hand else f"TO={target}"
            raise StaysError(f"{given}: got {why}")
        if not by_hand or target != now:
            refuse(engine, list(upgrade_checks.of_cluster(kubectl, target, 1, drains=True)), now, target)


@contextmanager
def managed(engine: Engine) -> Iterator[tuple[Kubectl, str]]:
    """kubectl for a managed cluster, and its minor version. Raises `RefusedError`."""
    remote = cloud_commands.of(configuration.settings(engine).cloud).remote_kubectl(engine)
    with remote or administrator(engine) as kubectl:
        major, number = minor(json.loads(kubectl.run("get", "--raw=/version"))["gitVersion"].removeprefix("v"))
        yield kubectl, f"{major}.{number}"
