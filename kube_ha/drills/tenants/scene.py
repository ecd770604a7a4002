"""Run a tenant's load. Measure what a bystander sees, when the agents name the tenant, and whether etcd survives."""

import json
import re
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Final

from kube_ha.drills.clients.child import Child, run_child
from kube_ha.drills.cluster import ETCD_METRICS_PORT, Cluster, http_get
from kube_ha.drills.errors import DrillError
from kube_ha.drills.fault import Overload
from kube_ha.drills.results.outage import percentile
from kube_ha.drills.results.tenant_result import TenantResult
from kube_ha.drills.tenants import accounts, greedy_pod, traffic
from kube_ha.drills.tenants.accounts import BYSTANDER, TENANT
from kube_ha.node.base.timeouts import AGENT_PORT
from kube_ha.node.base.waiting import attempts, wait_until
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.overload import subjects

SETTLE_SECONDS: Final = 120.0
MAX_DATA_SHARE: Final = 2.0
"""Share of the data limit at which a flood ends early, so that a cluster without protection can still delete it."""


class Scene:
    def __init__(self, cluster: Cluster, kubeconfig: Path, step: Overload, log: Callable[[str], None]) -> None:
        self._cluster, self._kubeconfig, self._step, self._log = cluster, kubeconfig, step, log
        self._tokens: dict[str, str] = {}
        self._running = ExitStack()
        self._tenant, self._bystander = Child("{}"), Child("[]")
        self._named_seconds: float | None = None
        self._earlier: set[str] = set()
        self._etcd_starts: dict[str, str] = {}

    @contextmanager
    def prepared(self) -> Iterator[None]:
        api, how = self._cluster.api, self._step.how
        if self._step.is_flood and not wait_until(lambda: self._data_share() > 0, 10, 1):
            raise DrillError("cannot bound the flood, because no agent reports its data limit. Run `kube-ha up` first")
        try:
            self._log("creating a tenant and a bystander")
            for name in (TENANT, BYSTANDER):
                is_for_pod = name == TENANT and how not in traffic.LOADS
                self._tokens[name] = accounts.create(api, name, privileged=is_for_pod)
            if how == "lists":
                client = traffic.Client(self._cluster.access, self._tokens[TENANT], 60)
                statuses = traffic.send_load(client, traffic.LISTED, threading.Event())
                if statuses[201] < 0.9 * traffic.LISTED.most_requests:
                    raise DrillError(f"cannot create the ConfigMaps to list. The HTTP statuses were {dict(statuses)}")
            self._etcd_starts, self._earlier = self._read_etcd_starts(), self._mentions()
            with self._running:
                yield
        finally:
            self._log("deleting the tenant and the bystander")
            try:
                accounts.remove(api)
                wait_until(self._has_room, SETTLE_SECONDS, 2)
            except ApiError as error:
                self._log(f"cannot delete them now, so the next drill will: {error}")

    def run(self, node: str) -> None:
        """Run the load to its end. The bystander continues until `finish`."""
        step, api = self._step, self._cluster.api
        self._bystander = self._running.enter_context(self._client(BYSTANDER, ""))
        with ExitStack() as load:
            if step.how in traffic.LOADS:
                self._tenant = load.enter_context(self._client(TENANT, step.how))
            else:
                greedy_pod.start(api, node, step.how, step.seconds)
            started = time.monotonic()
            for _ in attempts(step.seconds, 1):
                if self._named_seconds is None and (new := self._mentions() - self._earlier):
                    self._named_seconds = time.monotonic() - started
                    self._log(min(new))
                if step.is_flood and self._data_share() >= MAX_DATA_SHARE:
                    self._log(f"ending the flood at {MAX_DATA_SHARE:.0%} of the data limit, because nothing stops it")
                    break

    def finish(self, recovery_seconds: float | None) -> TenantResult:
        self._running.close()
        requests, starts = json.loads(self._bystander.stdout), self._read_etcd_starts()
        return TenantResult(
            requests=len(requests),
            failed=sum(not traffic.is_success(statuses[-1]) for _, statuses in requests),
            forbidden=sum(403 in statuses for _, statuses in requests),
            p99_seconds=percentile([seconds for seconds, _ in requests], 0.99),
            named_seconds=self._named_seconds,
            recovery_seconds=recovery_seconds,
            restarted=tuple(name for name, start in self._etcd_starts.items() if starts.get(name, start) != start),
            tenant_statuses=json.loads(self._tenant.stdout),
        )

    def _client(self, namespace: str, load: str) -> AbstractContextManager[Child]:
        plan = {"kubeconfig": str(self._kubeconfig), "token": self._tokens[namespace], "load": load}
        return run_child(traffic.__name__, json.dumps(plan) + "\n")

    def _agent_pages(self, path: str) -> Iterator[str]:
        for machine in self._cluster.with_role("master"):
            if response := http_get(machine.address, AGENT_PORT, path):
                yield response.content

    def _mentions(self) -> set[str]:
        """Return the agents' warnings that name the tenant as the cause of this load."""
        how, user = self._step.how, f"{TENANT}:{accounts.ACCOUNT}"
        name = (
            f"{user} overloads" if how == "lists" else user if how in traffic.LOADS else f"{TENANT}/{greedy_pod.NAME}"
        )
        found: set[str] = set()
        for page in self._agent_pages("/status"):
            with suppress(ValueError):
                status = json.loads(page)
                found |= {f"{status['machine']}: {part}" for part in status["message"].split("; ") if name in part}
        return found

    def _data_share(self) -> float:
        shares = re.findall(r"(?m)^kube_ha_data_limit_used_ratio\S* (\S+)", "\n".join(self._agent_pages("/metrics")))
        return max(map(float, shares), default=0)

    def _has_room(self) -> bool:
        warning = f'subject="({subjects.DATA_FULL}|{subjects.DATA_SIZE})"}} 1'
        return not any(re.search(warning, page) for page in self._agent_pages("/metrics"))

    def _read_etcd_starts(self) -> dict[str, str]:
        starts = {}
        for machine in (machine for machine in self._cluster.machines if machine.member):
            for _ in attempts(10, 0.5):
                page = http_get(machine.address, ETCD_METRICS_PORT, "/metrics")
                if page and (found := re.search(r"(?m)^process_start_time_seconds (\S+)", page.content)):
                    starts[machine.name] = found[1]
                    break
        return starts
