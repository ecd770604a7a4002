"""Measure a local stack with many simulated nodes: latency, the agents' cost, backups, failover and restore."""

import os
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import pairwise
from typing import Final

from kube_ha.cli.access.kubeconfig import kubeconfig_path
from kube_ha.cli.backup import snapshots
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.base.object_store import open_storage
from kube_ha.drills.clients import kubeconfig
from kube_ha.drills.clients.api import Api
from kube_ha.local.clients.faults import Faults
from kube_ha.local.linux.processes import arguments, descendants
from kube_ha.node.backup.changes import ChangeKeys
from kube_ha.node.backup.snapshot_store import SnapshotStore
from kube_ha.node.backup.snapshots import RequestKind
from kube_ha.node.base.waiting import wait_until_empty
from kube_ha.node.etcd.record import Keys
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.network import route_conditions
from kube_ha.operations.base.refused import RefusedError
from kube_ha.toolchain.progress import print_info, step
from tests.bench import replacement, simulated_nodes, spread, usage
from tests.bench.usage import host_seconds

WINDOW_SECONDS: Final = 60
"""Length of one measurement. It equals the interval of the agent's slowest frequent task."""
PAUSE_SECONDS: Final = 0.2
OBJECTIVE_SECONDS: Final = 0.5
FAILOVER_SECONDS: Final = 30
SETTLE_SECONDS: Final = 900
MIB: Final = 1024**2
DAY_SECONDS: Final = 86_400

NAMESPACE: Final = f"/api/v1/namespaces/{simulated_nodes.NAME}"

Result = tuple[str, float, str]
"""A measurement's label, value and unit."""


def measure(engine: Engine, sizes: Sequence[int], runs: int) -> list[spread.Row]:
    """Grow the cluster to each size in turn and measure it. The simulated nodes remain in the cluster afterwards."""
    bench, rows = Bench(engine), []
    bench.require_room(sizes[-1])
    with simulated_nodes.kwok(kubeconfig_path(engine.stack)):
        for before, size in pairwise([0, *sizes]):
            with step(f"growing to {size} simulated nodes"):
                simulated_nodes.create(bench.access, range(before, size), bench.node_address())
            values = defaultdict(list)
            for measurement in (*[bench.steady_state] * runs, bench.snapshot, bench.failover, bench.restore):
                bench.settle(size)
                for label, value, unit in measurement():
                    print_info(f"{size} nodes, {label}: {value:.1f} {unit}")
                    values[label, unit].append(value)
            rows += [spread.row(f"{size} nodes, {label}", found, unit) for (label, unit), found in values.items()]
    return rows


class Bench:
    def __init__(self, engine: Engine) -> None:
        self.engine, self.faults, self.storage = engine, Faults(engine.stack), open_storage(engine)
        self.access = kubeconfig.load(kubeconfig_path(engine.stack))
        self.api = Api(self.access)

    def require_room(self, size: int) -> None:
        configuration = self.api.call("GET", "/api/v1/namespaces/kube-system/configmaps/kubeadm-config")
        prefix = int(configuration["data"]["ClusterConfiguration"].split("podSubnet:")[1].split()[0].partition("/")[2])
        if size + len(self.faults.machines()) > 2 ** (24 - prefix):
            raise RefusedError(
                f"--nodes {size}: the pod range of stack {self.engine.stack} is too small. Create a stack with"
                f" `kube-ha:expectedNodes: {size}`"
            )

    def node_address(self) -> str:
        """Return a machine's address. Avoid control plane nodes, whose replacements need it for their certificates."""
        return min(self.faults.machines(), key=lambda view: view.role == "master").address

    def settle(self, size: int) -> None:
        """Wait until all machines are ready, all simulated nodes are Ready and routed, and their pods run."""
        if problem := wait_until_empty(lambda: self._unsettled(size), SETTLE_SECONDS, 5):
            raise RefusedError(f"the cluster did not settle with {size} nodes in {SETTLE_SECONDS} s: {problem}")

    def _unsettled(self, size: int) -> str:
        if not replacement.all_ready(self.faults.machines()):
            return "a machine is not ready"
        try:
            if count := simulated_nodes.start_pending_pods(self.api):
                return f"at least {count} pods are pending"
            listed = self.api.call("GET", "/api/v1/nodes", timeout=30)["items"]
        except ApiError as error:
            return str(error)
        usable = [
            node
            for node in listed
            if nodes.name(node).startswith(simulated_nodes.NAME)
            and nodes.ready(node)
            and route_conditions.status_of(node) == "False"
        ]
        return "" if len(usable) >= size else f"{len(usable)} nodes are Ready and routed"

    def steady_state(self) -> Iterator[Result]:
        pids = self._agent_pids()
        stored, host, agents, started = self._stored_bytes(), host_seconds(), cpu_seconds(pids), time.monotonic()
        latencies = sorted(seconds for _, seconds in send(WINDOW_SECONDS, self._read, self._write, self._list))
        elapsed = time.monotonic() - started
        yield "host CPU", 100 * (host_seconds() - host) / elapsed / (os.cpu_count() or 1), "%"
        yield "CPU of one agent", 100 * (cpu_seconds(pids) - agents) / elapsed / len(pids), "% of a core"
        yield "memory of one agent", sum(usage.memory(usage.PROC / str(pid)) for pid in pids) / 1024 / len(pids), "MiB"
        yield "API latency, median", 1000 * latencies[len(latencies) // 2], "ms"
        yield "API latency, 99th percentile", 1000 * latencies[len(latencies) * 99 // 100], "ms"
        yield (
            "requests within 500 ms",
            100 * sum(value <= OBJECTIVE_SECONDS for value in latencies) / len(latencies),
            "%",
        )
        for label, size in self._stored_bytes().items():
            yield f"{label} a day", (size - stored[label]) / MIB * DAY_SECONDS / elapsed, "MiB"

    def snapshot(self) -> Iterator[Result]:
        started = time.monotonic()
        name = str(snapshots.request_and_wait(self.storage, RequestKind.SNAPSHOT).snapshot)
        yield "snapshot, from the request", time.monotonic() - started, "s"
        yield "snapshot size", SnapshotStore(self.storage.store, self.storage.uid).metadata(name).bytes / MIB, "MiB"

    def failover(self) -> Iterator[Result]:
        masters = [view for view in self.faults.machines() if view.role == "master"]
        if len(masters) > 1:
            started = time.monotonic()
            self.faults.kill(masters[0].machine)
            finished = [end for end, seconds in send(FAILOVER_SECONDS, self._write) if seconds < float("inf")]
            gaps = (after - before for before, after in pairwise([started, *finished, time.monotonic()]))
            yield "longest gap between writes after a node is killed", max(gaps), "s"

    def restore(self) -> Iterator[Result]:
        name = str(snapshots.request_and_wait(self.storage, RequestKind.SNAPSHOT).snapshot)
        command = [
            sys.executable,
            "-m",
            "kube_ha",
            "restore",
            f"--stack={self.engine.stack}",
            f"--snapshot={name}",
            "--yes",
        ]
        started = time.monotonic()
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            raise RefusedError(f"the restore failed: {result.stderr.strip()}")
        yield "restore", time.monotonic() - started, "s"

    def _read(self) -> None:
        self.api.call("GET", f"{NAMESPACE}/pods/app-0-0")

    def _list(self) -> None:
        self.api.call("GET", f"{NAMESPACE}/pods?fieldSelector=spec.nodeName={simulated_nodes.NAME}-0")

    def _write(self) -> None:
        self.api.call(
            "PATCH",
            f"{NAMESPACE}/serviceaccounts/default",
            {"metadata": {"labels": {"at": str(time.time_ns())}}},
            timeout=2,
        )

    def _stored_bytes(self) -> dict[str, int]:
        prefixes = {"change log": ChangeKeys(self.storage.uid).prefix, "audit log": Keys(self.storage.uid).audit}
        return {label: sum(entry.size for entry in self.storage.store.list(key)) for label, key in prefixes.items()}

    def _agent_pids(self) -> list[int]:
        inits = [view.init_pid for view in self.faults.machines() if view.role == "master" and view.init_pid]
        return [pid for init in inits for pid in descendants(init) if "kube_ha.node.agent" in arguments(pid)]


def send(seconds: float, *requests: Callable[[], None]) -> Iterator[tuple[float, float]]:
    """Send the requests in turn. Yield the end time and the latency of each, which is infinite for a failure."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        for request in requests:
            started, latency = time.monotonic(), float("inf")
            with suppress(ApiError):
                request()
                latency = time.monotonic() - started
            yield time.monotonic(), latency
            time.sleep(PAUSE_SECONDS)


def cpu_seconds(pids: Sequence[int]) -> float:
    """Return the CPU time of processes, including the commands that they have run."""
    return sum(usage.cpu_ticks(usage.PROC / str(pid)) for pid in pids) / usage.TICKS_PER_SECOND
