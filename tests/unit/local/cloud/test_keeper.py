"""Tests of when a local machine gets idle CPU priority, and when that ends."""

import math
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast
from unittest.mock import MagicMock

import pytest

from kube_ha.local.cloud import keeper
from kube_ha.local.cloud.keeper import BOOT_IDLE_SECONDS, HEAL_IDLE_SECONDS, Hooks, Keeper, needs_idle_priority
from kube_ha.local.linux import cgroups


@pytest.mark.parametrize("age", [0.0, BOOT_IDLE_SECONDS - 1, BOOT_IDLE_SECONDS, 3600.0])
@pytest.mark.parametrize("ready", [False, True])
def test_cut_machine_has_idle_priority(ready: bool, age: float) -> None:
    assert needs_idle_priority(cut_off=True, seconds_since_heal=math.inf, ready=ready, age=age, crowded=False)


@pytest.mark.parametrize("age", [0.0, BOOT_IDLE_SECONDS - 1, BOOT_IDLE_SECONDS, 3600.0])
def test_booting_machine_has_idle_priority_until_ready_or_timed_out(age: float) -> None:
    assert needs_idle_priority(cut_off=False, seconds_since_heal=math.inf, ready=False, age=age, crowded=False) == (
        age < BOOT_IDLE_SECONDS
    )
    assert not needs_idle_priority(cut_off=False, seconds_since_heal=math.inf, ready=True, age=age, crowded=False)


def test_booting_machine_has_normal_priority_on_a_crowded_host() -> None:
    assert not needs_idle_priority(cut_off=False, seconds_since_heal=math.inf, ready=False, age=0.0, crowded=True)
    assert needs_idle_priority(cut_off=True, seconds_since_heal=math.inf, ready=False, age=0.0, crowded=True)


def test_cgroup_control_files_are_not_listed_as_machines(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cgroups, "hierarchies", lambda: [tmp_path])
    (tmp_path / cgroups.PARENT / "kha-local.m1").mkdir(parents=True)
    (tmp_path / cgroups.PARENT / "cgroup.procs").touch()
    assert cgroups.names() == {"kha-local.m1"}


def test_healed_machine_keeps_idle_priority_briefly() -> None:
    assert needs_idle_priority(cut_off=False, seconds_since_heal=0.0, ready=True, age=3600.0, crowded=False)
    assert not needs_idle_priority(
        cut_off=False, seconds_since_heal=HEAL_IDLE_SECONDS, ready=True, age=3600.0, crowded=False
    )


class Clock:
    """Fake clock that advances only during a wait."""

    now = 1000.0

    def time(self) -> float:
        return self.now

    monotonic = time


def test_machine_that_never_becomes_ready_gets_normal_priority(monkeypatch: pytest.MonkeyPatch) -> None:
    clock, priority_changes = Clock(), []
    monkeypatch.setattr(keeper, "time", clock)
    monkeypatch.setattr(keeper, "os", MagicMock())  # eventfd exists only on Linux
    monkeypatch.setattr(cgroups, "names", list)
    monkeypatch.setattr(keeper.processors, "is_overloaded", lambda machines: False)
    monkeypatch.setattr(
        cgroups,
        "set_idle_priority",
        lambda name, *, only_idle: priority_changes.append((clock.now - Clock.now, only_idle)),
    )

    def wait(seconds: float, wake: int) -> bool:
        clock.now += seconds
        return clock.now > Clock.now + BOOT_IDLE_SECONDS + 1

    placement = SimpleNamespace(label="m", disk=SimpleNamespace(limit_console=lambda: None))
    machine_keeper = Keeper(cast(Any, placement), None, None, cast(Hooks, SimpleNamespace(cut_off=lambda: False)))
    machine_keeper.started = True
    machine = SimpleNamespace(container=SimpleNamespace(wait=wait), init=SimpleNamespace(pid=0), booted=clock.now)
    machine_keeper.incarnation = cast(Any, machine)
    machine_keeper._watch(cast(Any, machine))
    assert [(round(age), only_idle) for age, only_idle in priority_changes] == [(BOOT_IDLE_SECONDS, False)]


def test_starved_machine_loses_idle_priority_and_gets_its_full_weight_once_it_has_booted(monkeypatch):
    groups, hooks = MagicMock(DEFAULT=100), MagicMock()
    monkeypatch.setattr(keeper, "os", MagicMock())
    monkeypatch.setattr(keeper, "cgroups", groups)
    monkeypatch.setattr(keeper.processors, "is_overloaded", lambda machines: False)
    machine_keeper = Keeper(SimpleNamespace(label="m"), None, None, hooks)
    for cut_off, ready, weight in ((True, False, 1), (False, False, 10), (False, True, 100), (False, False, 100)):
        machine_keeper._starvation.is_found = True
        hooks.cut_off.return_value, machine_keeper.status = cut_off, SimpleNamespace(ready=ready)
        machine_keeper.update_cpu_priority()
        groups.set_idle_priority.assert_called_with("m", only_idle=False)
        groups.set_weight.assert_called_with("m", weight)


@pytest.mark.parametrize(("age", "crowded", "weight"), [(239, False, 10), (240, False, 100), (0, True, 100)])
def test_low_weight_of_a_boot_ends_after_four_minutes_and_spares_a_crowded_host(age, crowded, weight):
    assert keeper.cpu_weight(cut_off=False, was_ready=False, age=age, crowded=crowded) == weight


def test_machine_keeps_idle_priority_between_the_end_of_its_cut_and_the_call_of_heal(monkeypatch):
    groups, hooks = MagicMock(), MagicMock()
    monkeypatch.setattr(keeper, "os", MagicMock())
    monkeypatch.setattr(keeper, "cgroups", groups)
    monkeypatch.setattr(keeper.starvation.Starvation, "check", lambda self: False)
    monkeypatch.setattr(keeper.processors, "is_overloaded", lambda machines: False)
    machine_keeper = Keeper(SimpleNamespace(label="m"), None, None, hooks)
    machine_keeper.status = SimpleNamespace(ready=True)
    for cut_off in (True, False):
        hooks.cut_off.return_value = cut_off
        machine_keeper.update_cpu_priority()
        groups.set_idle_priority.assert_called_with("m", only_idle=True)
