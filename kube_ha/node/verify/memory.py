"""The check `memory`: a change must not bring a control plane node close to evicting its pods.

The test pods cannot show this, because they can finish before the kubelet next measures the node's memory.
"""

import time
from collections.abc import Mapping
from contextlib import suppress
from datetime import datetime
from typing import Any, Final

from kube_ha.node.kubernetes.api.kubectl import Kubectl, ReadError
from kube_ha.node.verify.patience import Patience
from kube_ha.node.verify.results import Check, Outcome, Result, failed

MIB: Final = 2**20
NEEDED_MIB: Final = 200
"""Memory that must be free after a change. By default, the kubelet evicts pods below 100 MiB."""
NEEDED_BEFORE_MIB: Final = 2 * NEEDED_MIB
"""Memory that must be free before a change for the check to count. Ordinary variation must not stop a change."""
MEASUREMENT_SECONDS: Final = 15.0
"""Longest wait for a new measurement. The kubelet takes one every 10 s."""


def before_change(kubectl: Kubectl, node: str) -> list[Result]:
    return _judge(node, _measurements(kubectl, node), NEEDED_BEFORE_MIB)


def after_change(kubectl: Kubectl, node: str) -> list[Result]:
    """Judge the kubelet's next measurement. `node` must be this machine, so that both use the same clock."""
    started, patience = time.time(), Patience(MEASUREMENT_SECONDS)
    while True:
        found = _measurements(kubectl, node)
        if all(datetime.fromisoformat(entry["time"]).timestamp() >= started for entry in found) or not patience.wait():
            return _judge(node, found, NEEDED_MIB)


def _measurements(kubectl: Kubectl, node: str) -> list[Mapping[str, Any]]:
    """Return the memory statistics of the node and of all its pods together. The kubelet evicts if either is low."""
    stats: Mapping[str, Any] = {}
    # Other checks report a kubelet that does not answer.
    with suppress(ReadError):
        summary = kubectl.read(f"/api/v1/nodes/{node}/proxy/stats/summary", only_cpu_and_memory="true")
        stats = (summary or {}).get("node", {})
    pods = (entry for entry in stats.get("systemContainers", ()) if entry["name"] == "pods")
    return [entry["memory"] for entry in (stats, *pods) if "availableBytes" in entry.get("memory", {})]


def _judge(node: str, measurements: list[Mapping[str, Any]], needed_mib: int) -> list[Result]:
    if not measurements:
        return []
    if (free := min(entry["availableBytes"] for entry in measurements) // MIB) >= needed_mib:
        return [Result(Check.MEMORY, node, Outcome.PASSED)]
    return [failed(Check.MEMORY, node, f"only {free} MiB are left for pods")]
