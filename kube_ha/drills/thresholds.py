"""Limits for drills. Violating an SLO fails a run. Missing a target, which is stricter, is only reported."""

from dataclasses import dataclass
from typing import Final

from pydantic import BaseModel, ConfigDict

from kube_ha.drills.errors import DrillError
from kube_ha.drills.outage import MarkKind

MIN_ACHIEVED: Final = 0.9
"""Fraction of its scheduled rate that every stream must achieve before the fault. Otherwise the run is inconclusive."""

MIN_BASELINE_SECONDS: Final = 3.0
"""Minimum measuring time before the fault. A shorter baseline cannot confirm the load."""

MAX_LATE_SECONDS: Final = 0.25
"""Maximum probe delay, one sixth of the 1.5 s target. With longer delays, the probe measures its own host."""

MAX_CPU_UTILIZATION: Final = 0.9
"""Maximum host CPU utilization before the fault. On a saturated host, clients notice a killed node until its
replacement has booted (docs/measurements.md).
"""

MIN_REQUESTS_FOR_P99: Final = 100
"""Minimum number of requests for a p99. With fewer requests, the p99 is simply the slowest request."""


@dataclass(frozen=True)
class SloLimits:
    failover_seconds: float
    """Limit for the longest write gap through the endpoint, and for the time to the last failed new request."""


class Target(BaseModel):
    """The project's goal for one window, for clients that open a new connection per request."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    last_failure_median: float | None = None
    """Limit in seconds for the time from the mark to the last failed new request, as a median over all runs."""
    last_failure_max: float | None = None
    failed: int | None = None
    """Maximum number of failed requests, summed over the endpoint streams with a 1 s timeout."""
    in_a_row: int | None = None
    """Maximum number of consecutive failures in one such stream. A client that retries once tolerates 1."""


SLO_LIMITS: Final = {
    "development": None,
    "production": SloLimits(failover_seconds=30.0),
    "critical": SloLimits(failover_seconds=30.0),
}
"""SLO limits by scenario. A development cluster has one node and no failover, so only durability is checked. The p99
latency SLO of 500 ms is defined in kube_ha/drills/latency.py.
"""

TARGETS: Final = {
    MarkKind.FAULT: Target(last_failure_median=0.5, last_failure_max=1.5),
    MarkKind.HEAL: Target(failed=0),
}
"""Default targets for steps that declare none."""


def slo_limits(scenario: str) -> SloLimits | None:
    """Return a scenario's SLO limits, or None if it has none. Raise DrillError if the scenario is unknown."""
    if scenario not in SLO_LIMITS:
        raise DrillError(f"unknown scenario {scenario!r}. Expected one of: {', '.join(SLO_LIMITS)}.")
    return SLO_LIMITS[scenario]
