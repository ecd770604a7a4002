"""Notice when a host has no processor time left for the machines with idle priority."""

import time
from typing import Final, NamedTuple

from kube_ha.local.linux import cgroups
from kube_ha.local.linux.processors import Ticks

PERIOD_SECONDS: Final = 3.0
"""Longer than a failover, whose reconnections can saturate the host too."""
SATURATED: Final = 0.97
LEAST_CORES: Final = 0.1


class Sample(NamedTuple):
    time: float
    host: Ticks
    machines: dict[str, float]
    """Processor seconds of each machine with idle priority."""


def are_starved(before: Sample, after: Sample) -> bool:
    used = [seconds - before.machines.get(name, 0) for name, seconds in after.machines.items()]
    is_saturated = after.host.usage_since(before.host) >= SATURATED
    return bool(used) and is_saturated and sum(used) < LEAST_CORES * (after.time - before.time)


class Starvation:
    """Observes one period of idle priority. A positive result stays until the period ends."""

    def __init__(self) -> None:
        self.is_found = False
        self._last: Sample | None = None

    def check(self) -> bool:
        if not self.is_found and (self._last is None or time.monotonic() - self._last.time >= PERIOD_SECONDS):
            before, self._last = self._last, Sample(time.monotonic(), Ticks.now(), cgroups.idle_machine_seconds())
            self.is_found = before is not None and are_starved(before, self._last)
        return self.is_found
