"""Reads etcd's newest revision and the change log's progress from the machines, if the workstation can reach them."""

import time
import urllib.request
from functools import partial
from http.client import HTTPException
from typing import Any, Final

from kube_ha.node.backup.changes import LAG_SECONDS
from kube_ha.node.base.parallel import parallel_map
from kube_ha.node.base.timeouts import AGENT_PORT
from kube_ha.node.base.waiting import wait_until
from kube_ha.node.etcd.etcd import metrics_url
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.keys.generations import read_machine_records as read_machine_records  # noqa: PLC0414 - other commands import it from here

POLL_SECONDS: Final = 0.25


def await_recorded_changes(storage: ClusterStorage, started: float) -> None:
    """Wait until the change log has all writes from before `started`, a value of `time.monotonic()`."""

    def remaining() -> float:
        return max(started + LAG_SECONDS - time.monotonic(), 0)

    if not remaining():
        return
    machines = read_machine_records(storage)
    addresses = [machine["address"] for machine in machines]
    if (newest := newest_revision(machines, remaining())) is None:
        time.sleep(remaining())
    else:
        wait_until(lambda: max(parallel_map(uploaded_revision, addresses)) >= newest, remaining(), POLL_SECONDS)


def newest_revision(machines: list[dict[str, Any]], timeout: float = 2) -> int | None:
    """Return the highest revision of any etcd member, or None if no member is reachable."""
    addresses = [machine["address"] for machine in machines]
    revisions = parallel_map(partial(revision_at, timeout=min(timeout, 2)), addresses)
    return max((revision for revision in revisions if revision is not None), default=None)


def revision_at(address: str, timeout: float = 2) -> int | None:
    return read_gauge(metrics_url(address, "/metrics"), "etcd_debugging_mvcc_current_revision", timeout)


def uploaded_revision(address: str) -> int:
    return read_gauge(f"http://{address}:{AGENT_PORT}/metrics", "kube_ha_changes_revision", 2 * POLL_SECONDS) or 0


def read_gauge(url: str, name: str, timeout: float) -> int | None:
    # A proxy cannot reach a machine's private address, and urllib does not understand ranges in NO_PROXY. The default
    # opener would also load the system's CA certificates for each request.
    direct = urllib.request.OpenerDirector()
    direct.add_handler(urllib.request.HTTPHandler())
    try:
        with direct.open(url, timeout=timeout) as response:
            lines = response.read().decode().splitlines()
    except OSError, HTTPException:
        return None
    return next((int(float(line.split()[1])) for line in lines if line.startswith(f"{name} ")), None)
