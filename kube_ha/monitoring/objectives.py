"""The SLO of the API, and the alerts that say when it will be missed. Pure.

A request is bad that fails on the server's side, or takes over a second: watches aside, and without the time of users'
webhooks. People are woken by how fast a month's allowance of bad requests is used up; windows and rates are those of
"Alerting on SLOs" in Google's SRE workbook.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.components.registry import Cloud
from kube_ha.control_plane.managed import PLANES
from kube_ha.control_plane.scenarios import Scenario

OBJECTIVES: Final[Mapping[Scenario, float]] = {
    Scenario.DEVELOPMENT: 0.995,
    Scenario.PRODUCTION: 0.9995,
    Scenario.CRITICAL: 0.9999,
}
"""Share of good requests in thirty days."""


def of_managed(cloud: Cloud, scenario: Scenario) -> float:
    """The objective where a cloud runs the control plane: no more than its SLA promises, as only it could act then."""
    return min(OBJECTIVES[scenario], PLANES[cloud][scenario].agreement.share or 1)


@dataclass(frozen=True)
class Burn:
    """Two windows in which the allowance is used `times` as fast as it may be: the long one so that a moment wakes
    nobody, the short one so that the alert ends soon after its cause."""

    long: str
    short: str
    times: float
    lasting: str
    severity: str

    def allowed(self, objective: float) -> float:
        """The share of bad requests above which it is one."""
        return self.times * (1 - objective)


BURNS: Final = (
    Burn("1h", "5m", 14.4, "1m", "critical"),
    Burn("6h", "30m", 6, "5m", "critical"),
    Burn("1d", "2h", 3, "30m", "warning"),
    Burn("3d", "6h", 1, "1h", "warning"),
)
WINDOWS: Final = ("5m", "30m", "1h", "2h", "6h", "1d", "3d")
ENDING: Final = 'verb!~"WATCH|CONNECT"'
"""Requests that end: a watch takes as long as its client likes."""
LATENCY: Final = "apiserver_request_sli_duration_seconds"
GKE_LATENCY: Final = "apiserver_request_duration_seconds"
"""GKE has no histogram without the time of webhooks."""
AKS_JOB: Final = 'job="controlplane-apiserver"'
FAILED: Final = "failed"
BAD: Final = f"{FAILED} or took over a second"
UNITS: Final = {"m": 60, "h": 3600, "d": 24 * 3600}


def seconds(window: str) -> int:
    """`5m` → 300"""
    return int(window[:-1]) * UNITS[window[-1]]


def bad(window: str) -> str:
    """Name of the share of bad requests in a window."""
    return f"kube_ha:bad_requests:ratio_rate{window}"


def share(window: str, ours: str = 'job="apiserver"', latency: str = LATENCY) -> str:
    """Query for the share of bad requests in a window.

    Args:
        window: as PromQL writes it.
        ours: labels of the control plane's samples.
        latency: histogram of how long requests took.
    """
    answered = f"sum(rate({latency}_count{{{ours},{ENDING}}}[{window}]))"
    quick = f'sum(rate({latency}_bucket{{{ours},{ENDING},le=~"1(.0)?"}}[{window}]))'
    failed = f'(sum(rate(apiserver_request_total{{{ours},code=~"5.."}}[{window}])) or vector(0))'
    # AKS keeps no buckets unless it is told to: failures count without them.
    return f"clamp_max(({failed} + (({answered} - {quick}) or vector(0))) / {answered}, 1)"


def recorded() -> Iterator[dict[str, Any]]:
    """Recording rules of the shares."""
    for window in WINDOWS:
        yield {"record": bad(window), "expr": share(window)}


def exceeded(burn: Burn, objective: float, query: Callable[[str], str] = bad) -> str:
    """When a burn's alert speaks; `query` gives the share in a window."""
    allowed = burn.allowed(objective)
    return f"{query(burn.long)} > {allowed:.4g} and {query(burn.short)} > {allowed:.4g}"


def says(burn: Burn, objective: float, found: str | None = None, fault: str = BAD) -> str:
    """An alert's words, the same in every cloud.

    Args:
        burn: that it is for.
        objective: share of good requests.
        found: how many were bad, where the alert can know.
        fault: of these requests.
    """
    found = found or f"more than {percent(burn.allowed(objective))}"
    return f"{found} of requests in {burn.long} {fault}; the SLO allows {percent(1 - objective)}"


def percent(part: float) -> str:
    """0.0072 → 0.72%"""
    return f"{100 * part:.3g}%"
