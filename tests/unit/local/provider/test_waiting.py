"""The errors of a wait for machines on a host whose processors are never idle."""

import threading
from itertools import count
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from kube_ha.local.cloud.specs import MachineGroup, Slot
from kube_ha.local.linux.processors import TIMEOUT_FACTOR, Ticks
from kube_ha.local.provider import waiting
from tests.support.provider.views import machine

GROUP = MachineGroup(
    name="master",
    network="n",
    role="master",
    image="image",
    user_data="",
    memory_mb=64,
    slots=(Slot(machine="master-1", zone="zone-a", address="10.77.1.9"),),
)


@pytest.mark.parametrize(("failed_boots", "suggests_factor"), [(0, True), (waiting.MAX_QUICK_DEATHS, False)])
def test_only_a_timeout_suggests_a_longer_wait(monkeypatch, failed_boots, suggests_factor):
    clock = count(step=waiting.BOOT_TIMEOUT * 0.6)
    monkeypatch.delenv(TIMEOUT_FACTOR, raising=False)
    monkeypatch.setattr(waiting, "time", SimpleNamespace(monotonic=lambda: next(clock)))
    monkeypatch.setattr(waiting, "grpc", Mock())
    monkeypatch.setattr(Ticks, "now", Mock(side_effect=[Ticks(0, 0), Ticks(100, 0)]))
    client = Mock()
    client.machines.return_value = [machine("master-1", started=False, quick_deaths=failed_boots)]
    client.console.return_value = {"lines": []}

    with pytest.raises(waiting.WaitError, match="CPU usage was 100%") as error:
        waiting.MachineWaiter("engine", client, threading.Event()).until_started("urn", GROUP)

    assert (TIMEOUT_FACTOR in str(error.value)) == suggests_factor
