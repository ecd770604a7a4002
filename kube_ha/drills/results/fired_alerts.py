"""Record which alerts fire during a drill and how soon. This needs `kube-ha monitor` to run for the same stack."""

import json
import urllib.request
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from kube_ha.monitoring.alerts import MONITOR_PORT

TIMEOUT_SECONDS = 1.0

FiredAlert = tuple[float, str]
"""The time when an alert was first seen firing, in monotonic seconds, and the alert's name."""


def firing(stack: str) -> set[str]:
    """Return the names of the stack's firing alerts, or an empty set if the stack is not monitored."""
    try:
        with urllib.request.urlopen(
            f"http://127.0.0.1:{MONITOR_PORT}/api/v1/alerts", timeout=TIMEOUT_SECONDS
        ) as response:
            alerts = json.loads(response.read())["data"]["alerts"]
    except OSError, ValueError, KeyError:
        return set()
    return {
        alert["labels"]["alertname"]
        for alert in alerts
        if alert["state"] == "firing" and alert["labels"].get("stack") == stack
    }


def alert_delays(fault_time: float, seen: Iterable[FiredAlert]) -> Mapping[str, float]:
    """Map each alert's name to the seconds from the fault until the alert fired.

    Omit alerts that fired before the fault.
    """
    return {name: at - fault_time for at, name in seen if at > fault_time}


def format_alerts(runs: Sequence[Mapping[str, float]]) -> Iterator[str]:
    delays: dict[str, list[float]] = defaultdict(list)
    for run in runs:
        for name, seconds in run.items():
            delays[name].append(seconds)
    for name, times in sorted(delays.items(), key=lambda item: min(item[1])):
        yield f"{name} after {', '.join(f'{item:.0f}' for item in times)} s, in {len(times)} of {len(runs)} runs"
