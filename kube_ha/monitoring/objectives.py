"""The API's service level objective (SLO) and its burn rate alerts.

A request is bad if it returns a server error or takes more than one second. Watches and time spent in users' webhooks
are excluded. Alerts fire based on how fast the monthly error budget is consumed. The windows and rates come from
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
"""Required share of good requests over 30 days."""


def of_managed(cloud: Cloud, scenario: Scenario) -> float:
    """Return a managed control plane's SLO. It is capped at the cloud's SLA, since only the cloud can repair it."""
    return min(OBJECTIVES[scenario], PLANES[cloud][scenario].agreement.share or 1)


@dataclass(frozen=True)
class Burn:
    """A burn rate alert: the error budget is consumed `factor` times too fast in both windows.

    The long window ignores short spikes. The short window resolves the alert soon after the cause is gone.
    """

    long: str
    short: str
    times: float
    lasting: str
    severity: str

    def allowed(self, objective: float) -> float:
        """Return the share of bad requests above which the alert fires."""
        return self.times * (1 - objective)


BURNS: Final = (
    Burn("1h", "5m", 14.4, "1m", "critical"),
    Burn("6h", "30m", 6, "5m", "critical"),
    Burn("1d", "2h", 3, "30m", "warning"),
    Burn("3d", "6h", 1, "1h", "warning"),
)
WINDOWS: Final = ("5m", "30m", "1h", "2h", "6h", "1d", "3d")
ENDING: Final = 'verb!~"WATCH|CONNECT"'
"""Matcher that excludes long-running requests, whose duration the client controls."""
LATENCY: Final = "apiserver_request_sli_duration_seconds"
GKE_LATENCY: Final = "apiserver_request_duration_seconds"
"""GKE has no latency histogram that excludes time spent in webhooks."""
AKS_JOB: Final = 'job="controlplane-apiserver"'
FAILED: Final = "failed"
BAD: Final = f"{FAILED} or took over a second"
UNITS: Final = {"m": 60, "h": 3600, "d": 24 * 3600}


def seconds(window: str) -> int:
    """Convert a PromQL duration to seconds: `5m` is 300."""
    return int(window[:-1]) * UNITS[window[-1]]


def bad(window: str) -> str:
    return f"kube_ha:bad_requests:ratio_rate{window}"


def share(window: str, ours: str = 'job="apiserver"', latency: str = LATENCY) -> str:
    """Return the query for the share of bad requests in a window.

    Args:
        window: PromQL duration.
        selector: Label matchers that select the control plane's samples.
        latency: Name of the request duration histogram.
    """
    completed = f"sum(rate({latency}_count{{{ours},{ENDING}}}[{window}]))"
    fast = f'sum(rate({latency}_bucket{{{ours},{ENDING},le=~"1(.0)?"}}[{window}]))'
    failed = f'(sum(rate(apiserver_request_total{{{ours},code=~"5.."}}[{window}])) or vector(0))'
    # AKS collects no histogram buckets by default. Failed requests must still count without them.
    return f"clamp_max(({failed} + (({completed} - {fast}) or vector(0))) / {completed}, 1)"


def recorded() -> Iterator[dict[str, Any]]:
    for window in WINDOWS:
        yield {"record": bad(window), "expr": share(window)}


def exceeded(burn: Burn, objective: float, query: Callable[[str], str] = bad) -> str:
    """Return the expression of a burn rate alert. `query` returns the share of bad requests in a window."""
    allowed = burn.allowed(objective)
    return f"{query(burn.long)} > {allowed:.4g} and {query(burn.short)} > {allowed:.4g}"


def says(burn: Burn, objective: float, found: str | None = None, fault: str = BAD) -> str:
    """Return the summary of a burn rate alert. The text is the same in every cloud.

    Args:
        burn: The alert's windows and rate.
        objective: Required share of good requests.
        observed: Measured share of bad requests, if the alert can include it.
        fault: Phrase that describes how the requests were bad.
    """
    found = found or f"more than {percent(burn.allowed(objective))}"
    return f"{found} of requests in {burn.long} {fault}; the SLO allows {percent(1 - objective)}"


def percent(part: float) -> str:
    return f"{100 * part:.3g}%"
