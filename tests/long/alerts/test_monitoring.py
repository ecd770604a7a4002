"""Alerts about lasting faults fire on a production stack, after their real waiting times."""

import time
from contextlib import ExitStack

import pytest

from kube_ha.drills import fired_alerts
from tests.support.machines import lasting_faults
from tests.support.machines.monitoring import ask, monitored
from tests.support.machines.stack import Stack, eventually

__all__ = ["monitored"]


@pytest.mark.timeout(3600)
def test_alerts_of_what_lasts_fire_in_their_faults(monitored: Stack) -> None:
    """All at once and in real time, as the last one takes 35 minutes. Outages have drills: `quorum-lost`,
    `apiservers-paused`."""
    begun, seconds = {}, {}

    def all_fired() -> bool:
        for name in (fired_alerts.firing(monitored.name) & begun.keys()) - seconds.keys():
            seconds[name] = time.monotonic() - begun[name]
            print(f"{name} after {seconds[name]:.0f} s", flush=True)
        return seconds.keys() == begun.keys()

    with ExitStack() as faults:
        for names, fault in lasting_faults.FAULTS.items():
            assert not fired_alerts.firing(monitored.name) & set(names)
            faults.enter_context(fault(monitored))
            begun |= dict.fromkeys(names, time.monotonic())
            all_fired()
        eventually(all_fired, lambda: (begun.keys() - seconds.keys(), monitored.missing()), 2300)
        # That of three days waits for an hour.
        assert {"1h", "6h", "1d"} <= {one["labels"].get("window") for one in ask("alerts") if one["state"] == "firing"}
