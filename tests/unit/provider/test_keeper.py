"""When a machine of this host leaves the processors to the others, and that it does not do so for ever."""

import math
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast
from unittest.mock import MagicMock

import pytest

from kube_ha.local.provider import cgroups, keeper
from kube_ha.local.provider.keeper import BOOT_IDLE_SECONDS, HEAL_IDLE_SECONDS, Hooks, Keeper, needs_idle_priority


@pytest.mark.parametrize("age", [0.0, BOOT_IDLE_SECONDS - 1, BOOT_IDLE_SECONDS, 3600.0])
@pytest.mark.parametrize("ready", [False, True])
def test_a_machine_that_is_cut_off_leaves_the_processors_to_the_others(ready: bool, age: float) -> None:
    assert needs_idle_priority(cut_off=True, seconds_since_heal=math.inf, ready=ready, age=age, crowded=False)


@pytest.mark.parametrize("age", [0.0, BOOT_IDLE_SECONDS - 1, BOOT_IDLE_SECONDS, 3600.0])
def test_a_machine_leaves_the_processors_to_the_others_until_it_is_ready(age: float) -> None:
    assert needs_idle_priority(cut_off=False, seconds_since_heal=math.inf, ready=False, age=age, crowded=False) == (
        age < BOOT_IDLE_SECONDS
    )
    assert not needs_idle_priority(cut_off=False, seconds_since_heal=math.inf, ready=True, age=age, crowded=False)


def test_a_machine_boots_with_its_share_where_so_many_run_that_nothing_is_left_idle() -> None:
    assert not needs_idle_priority(cut_off=False, seconds_since_heal=math.inf, ready=False, age=0.0, crowded=True)
    assert needs_idle_priority(cut_off=True, seconds_since_heal=math.inf, ready=False, age=0.0, crowded=True)


def test_the_kernels_own_files_are_no_machines(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cgroups, "hierarchies", lambda: [tmp_path])
    (tmp_path / cgroups.PARENT / "kha-local.m1").mkdir(parents=True)
    (tmp_path / cgroups.PARENT / "cgroup.procs").touch()
    assert cgroups.names() == {"kha-local.m1"}


def test_a_machine_that_was_healed_leaves_the_processors_to_the_others_for_a_moment() -> None:
    assert needs_idle_priority(cut_off=False, seconds_since_heal=0.0, ready=True, age=3600.0, crowded=False)
    assert not needs_idle_priority(
        cut_off=False, seconds_since_heal=HEAL_IDLE_SECONDS, ready=True, age=3600.0, crowded=False
    )


class Clock:
    """Time that goes by only while somebody waits."""

    now = 1000.0

    def time(self) -> float:
        return self.now

    monotonic = time


def test_a_machine_that_does_not_become_ready_gets_its_share_in_the_end(monkeypatch: pytest.MonkeyPatch) -> None:
    clock, shares = Clock(), []
    monkeypatch.setattr(keeper, "time", clock)
    monkeypatch.setattr(keeper, "os", MagicMock())  # eventfd exists only on Linux
    monkeypatch.setattr(cgroups, "names", list)
    monkeypatch.setattr(keeper.processors, "is_overloaded", lambda machines: False)
    monkeypatch.setattr(
        cgroups, "set_idle_priority", lambda name, *, only_idle: shares.append((clock.now - Clock.now, only_idle))
    )

    def wait(seconds: float, wake: int) -> bool:
        clock.now += seconds
        return clock.now > Clock.now + BOOT_IDLE_SECONDS + 1

    place = SimpleNamespace(label="m", disk=SimpleNamespace(limit_console=lambda: None))
    kept = Keeper(cast(Any, place), None, None, cast(Hooks, SimpleNamespace(cut_off=lambda: False)))
    kept.started = True
    machine = SimpleNamespace(container=SimpleNamespace(wait=wait), init=SimpleNamespace(pid=0), booted=clock.now)
    kept.incarnation = cast(Any, machine)
    kept._watch(cast(Any, machine))
    assert [(round(age), only_idle) for age, only_idle in shares] == [(BOOT_IDLE_SECONDS, False)]
