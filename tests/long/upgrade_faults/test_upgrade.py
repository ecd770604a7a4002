"""Upgrades that go wrong, and etcd's own upgrade. The tests share one stack, in their order."""

import json
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Final

import pytest

from kube_ha.drills.injector import InjectionError
from kube_ha.local.provider.rolling import is_outdated
from kube_ha.local.provider.view import MachineView
from kube_ha.releases import ETCD, NEWEST
from tests.support.machines.stack import Stack, eventually
from tests.support.machines.upgrading import (
    OLDER,
    UP_SECONDS,
    boots,
    control_plane_is_new,
    found,
    go,
    stack,
    under_load,
)

__all__ = ["stack"]

pytestmark = pytest.mark.timeout(3600)

CRASH: Final = "while sleep 0.2; do pkill -KILL --exact kube-apiserver; done"


def test_a_target_that_does_not_start_holds_the_roll_and_the_way_back_ends_it(stack: Stack) -> None:
    """Meanwhile another machine dies, and so gets that version too."""

    def spoil(name: str) -> None:
        found(stack, "master", lambda one: one.machine == name and boots(one))
        eventually(lambda: stack.injector.run(name, "systemd-run", "sh", "-c", CRASH) is not None, stack.machines, 30)

    with under_load(stack, "a target that does not start, and back"):
        upgrade = stack.start("make", "upgrade", f"STACK={stack.name}", f"TO={NEWEST.kubernetes}")
        try:
            spoil(found(stack, "master", lambda one: one.phase == "leaving"))
            time.sleep(45)
            waiting = [name for name, one in stack.machines().items() if one.role == "master" and is_outdated(one)]
            assert [stack.machines()[name].ready for name in waiting] == [True, True]
            stack.injector.kill(waiting[0])
            spoil(waiting[0])
        finally:
            os.killpg(upgrade.pid, signal.SIGINT)
            said, _ = upgrade.communicate(timeout=120)
        assert f"to go back: make upgrade STACK={stack.name} TO={OLDER.kubernetes}" in said
        go(stack, OLDER)


def test_a_machine_dies_in_every_step(stack: Stack) -> None:
    def restore_tests(one: MachineView) -> bool:
        with suppress(InjectionError):
            return bool(stack.injector.run(one.machine, "pgrep", "--full", "etcd.*--force-new-cluster"))
        return False

    steps = {
        "it tests the snapshot": ("master", restore_tests),
        "it leaves": ("master", lambda one: one.phase == "leaving"),
        "it starts the new version": ("master", lambda one: boots(one) and one.phase == "kubernetes"),
        "add-ons follow": ("master", lambda _: control_plane_is_new(stack)),
        "it joins with the new version": ("worker", boots),
    }
    with under_load(stack, "a machine killed in every step"), ThreadPoolExecutor() as pool:
        upgrade = pool.submit(go, stack, NEWEST)
        for when, (role, holds) in steps.items():
            name = found(stack, role, lambda one, holds=holds: upgrade.done() or holds(one))
            assert not upgrade.done(), f"it ended before {when}: {upgrade.exception()}"
            stack.injector.kill(name)
            print(f"{name} was killed while {when}")
        upgrade.result()


def etcds(stack: Stack) -> set[str]:
    """Versions of etcd's members."""
    said = [
        json.loads(stack.etcdctl(one.name, "endpoint", "status", "--write-out=json")) for one in stack.view().members
    ]
    return {answer[0]["Status"]["version"] for answer in said}


def test_a_minor_version_of_etcd_back_and_up(stack: Stack) -> None:
    for version in sorted(ETCD)[-2:]:
        with under_load(stack, f"etcd {version}"):
            stack.pulumi("config", "set", "--path", "kube-ha:etcd.version", version)
            stack.make("up", timeout=UP_SECONDS)
        assert etcds(stack) == {ETCD[version]}
