"""Whoever needs a role assignment waits until it holds, and only while it is new."""

import asyncio
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from kube_ha.components.azure import roles
from kube_ha.control_plane import managed_delays


def waited(monkeypatch: pytest.MonkeyPatch, *ages: int) -> list[float]:
    """For how long a value is held back that needs assignments of these ages in seconds."""
    slept: list[float] = []

    async def sleep(seconds: float) -> None:
        slept.append(seconds)

    monkeypatch.setattr(managed_delays, "asyncio", SimpleNamespace(sleep=sleep))
    made = [datetime.now(UTC) - timedelta(seconds=age) for age in ages]
    grants: list[Any] = [SimpleNamespace(created_on=when.isoformat().replace("+00:00", "Z")) for when in made]

    async def value() -> Any:
        return await roles.after_propagation("identity", grants).future()

    assert asyncio.run(value()) == "identity"
    return slept


def test_a_new_assignment_is_waited_for_from_its_own_beginning(monkeypatch: pytest.MonkeyPatch) -> None:
    assert waited(monkeypatch, 1000, 30) == [pytest.approx(roles.PROPAGATION_SECONDS - 30, abs=10)]


def test_an_old_one_is_not(monkeypatch: pytest.MonkeyPatch) -> None:
    assert waited(monkeypatch, 1000, 200) == []
