"""A first `up` waits until Google's APIs answer in the project; no later one does."""

import asyncio
from types import SimpleNamespace

import pytest

from kube_ha.components.gcp import services
from kube_ha.control_plane import managed_delays
from kube_ha.offline.plugins.random import kinds as random
from tests.emulation.providers.ledger import FOLDER_VARIABLE
from tests.support.gcp.stacks import LONG_AGO


def waited(monkeypatch: pytest.MonkeyPatch, since: str) -> list[float]:
    slept: list[float] = []

    async def sleep(seconds: float) -> None:
        slept.append(seconds)

    monkeypatch.setattr(managed_delays, "asyncio", SimpleNamespace(sleep=sleep))
    assert asyncio.run(services.wait_for_apis(since)) == since
    return slept


def test_apis_that_are_new_are_waited_for(monkeypatch: pytest.MonkeyPatch) -> None:
    now = str(random.KINDS["random:index/randomUuid7:RandomUuid7"].make({})["result"])
    assert waited(monkeypatch, now) == [pytest.approx(services.PROPAGATION_SECONDS, abs=10)]


def test_apis_that_are_there_are_not(monkeypatch: pytest.MonkeyPatch) -> None:
    assert waited(monkeypatch, LONG_AGO) == []


def test_apis_of_an_emulated_cloud_answer_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(FOLDER_VARIABLE, "ledger")
    since = str(random.KINDS["random:index/randomUuid7:RandomUuid7"].make({})["result"])
    assert waited(monkeypatch, since) == []
