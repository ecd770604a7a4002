"""Evaluate request latency against the p99 SLO, both over the drill and over the SLO's five-minute window.

A 0.6 s fault affects 2% of the requests in a 30 s drill, so even a very short fault determines the drill's p99.
Kubernetes defines its SLI over five minutes: "latency of mutating API calls for single objects for every (resource,
verb) pair, measured as 99th percentile over last 5 minutes" (kubernetes/community, sig-scalability/slos/slos.md and
slos/api_call_latency.md). In that window, 1% of requests may be slow. Drills report how much of this latency budget a
fault used.

Drills are stricter than Kubernetes in two ways. Latency is measured at the client from the scheduled send time, and
unacknowledged requests count as slow.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from kube_ha.drills.outage import percentile
from kube_ha.drills.record import ENDPOINT, Record

SLO_SECONDS: Final = 0.5
"""The p99 latency SLO. It is half of the Kubernetes limit for single-object requests."""
WINDOW_SECONDS: Final = 300.0
"""Window of the Kubernetes latency SLI."""
ALLOWED_SHARE: Final = 0.01
"""Fraction of requests that may exceed a p99 limit."""


@dataclass(frozen=True)
class Latency:
    """Latency of one request type (create, write or read) through the API endpoint, across all test clients."""

    p99: float
    """p99 latency in seconds of the successful requests, from the first fault to the end of the drill."""
    slow: int
    """Number of requests that were slower than the SLO or unacknowledged, in the worst five minutes of the drill."""
    allowed: float
    """Number of slow requests that the SLO allows in five minutes at the drill's request rate."""

    @property
    def budget_used(self) -> float:
        """Number of slow requests divided by the number that the SLO allows in five minutes. Above 1, the SLO is
        violated.

        If the drill is shorter than five minutes, the remaining time is assumed to have no slow requests.
        """
        return self.slow / self.allowed


def latencies(records: Iterable[Record], first_mark: float) -> Mapping[str, Latency]:
    """Map each request type to its latency through the API endpoint.

    `first_mark` is the time of the first fault, in seconds on the monotonic clock.
    """
    by_operation: dict[str, list[Record]] = defaultdict(list)
    for record in records:
        if record.via == ENDPOINT:
            by_operation[record.operation].append(record)
    return {operation: _latency(requests, first_mark) for operation, requests in sorted(by_operation.items())}


def worst_window(times: Sequence[float]) -> int:
    """Return the largest number of these sorted times that fall within any five minutes."""
    return max((bisect_left(times, begin + WINDOW_SECONDS) - index for index, begin in enumerate(times)), default=0)


def _latency(records: Sequence[Record], first_mark: float) -> Latency:
    durations = [
        request.end - request.intended for request in records if request.acknowledged and request.intended >= first_mark
    ]
    slow = sorted(
        request.intended
        for request in records
        if not request.acknowledged or request.end - request.intended > SLO_SECONDS
    )
    intended = [record.intended for record in records]
    seconds = max(intended) - min(intended)
    rate = len(records) / seconds if seconds else 1.0
    return Latency(percentile(durations, 0.99), worst_window(slow), ALLOWED_SHARE * WINDOW_SECONDS * rate)
