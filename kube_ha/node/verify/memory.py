"""The check `memory`: a change must not bring a control plane node close to evicting its pods.

The test pods cannot show this, because they can finish before the kubelet next measures the node's memory.
"""

import time
from collections.abc import Mapping
from contextlib import suppress
from datetime import datetime
from pathlib import Path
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


def database_bytes(etcd_volume: Path) -> int:
    """Return the size of the largest etcd database on this machine, or 0 if there is none."""
    with suppress(OSError):
        return max((file.stat().st_size for file in etcd_volume.glob("*/member/snap/db")), default=0)
    return 0


def before_change(kubectl: Kubectl, node: str, database: int = 0) -> list[Result]:
    return _judge(node, _measurements(kubectl, node, database), NEEDED_BEFORE_MIB)


def after_change(kubectl: Kubectl, node: str, database: int = 0) -> list[Result]:
    """Judge the kubelet's next measurement. `node` must be this machine, so that both use the same clock."""
    started, patience = time.time(), Patience(MEASUREMENT_SECONDS)
    while True:
        found = _measurements(kubectl, node, database)
        if all(datetime.fromisoformat(entry["time"]).timestamp() >= started for entry in found) or not patience.wait():
            return _judge(node, found, NEEDED_MIB)


def _measurements(kubectl: Kubectl, node: str, database: int) -> list[Mapping[str, Any]]:
    """Return the memory statistics of the node and of all its pods together. The kubelet evicts if either is low."""
    stats: Mapping[str, Any] = {}
    # Other checks report a kubelet that does not answer.
    with suppress(ReadError):
        summary = kubectl.read(f"/api/v1/nodes/{node}/proxy/stats/summary", only_cpu_and_memory="true")
        stats = (summary or {}).get("node", {})
    pods = (entry.get("memory", {}) for entry in stats.get("systemContainers", ()) if entry["name"] == "pods")
    whole = _without_database_cache(stats.get("memory", {}), database)
    return [entry for entry in (whole, *pods) if "availableBytes" in entry]


def _without_database_cache(measurement: Mapping[str, Any], database: int) -> Mapping[str, Any]:
    """Count the node's file cache as free, up to the size of etcd's database in bytes.

    etcd reads its whole database when it starts, and the kubelet counts recently read files as used memory. The
    change is not the cause of that, and a rollback would only restart etcd again.
    """
    if not {"availableBytes", "workingSetBytes", "rssBytes"} <= measurement.keys():
        return measurement
    cache = max(measurement["workingSetBytes"] - measurement["rssBytes"], 0)
    return {**measurement, "availableBytes": measurement["availableBytes"] + min(cache, database)}


def _judge(node: str, measurements: list[Mapping[str, Any]], needed_mib: int) -> list[Result]:
    if not measurements:
        return []
    if (free := min(entry["availableBytes"] for entry in measurements) // MIB) >= needed_mib:
        return [Result(Check.MEMORY, node, Outcome.PASSED)]
    return [failed(Check.MEMORY, node, f"only {free} MiB are left for pods")]
