"""Observe a cluster during a drill: find the etcd leader, and check that every control plane machine is healthy."""

import gzip
import http.client
import socket
from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from kube_ha.drills.clients import kubeconfig
from kube_ha.drills.clients.api import Api
from kube_ha.drills.clouds.injector import InjectionError, Injector
from kube_ha.drills.fault import Machine, View
from kube_ha.drills.results.server_latency import Counts, parse_counts
from kube_ha.node.addons import ebs, local_storage, metrics_server
from kube_ha.node.balancers.keepalived import STANDS_BY
from kube_ha.node.base.timeouts import AGENT_PORT
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.verify import watch

API_PORT: Final = 6443
IGNORED_ADD_ONS: Final = frozenset(
    {metrics_server.NAME, local_storage.NAME, ebs.CONTROLLER, ebs.NODE, *watch.DAEMON_SETS.values()}
)
"""Names of the add-ons that a drill's health check ignores. The control plane works without their pods."""
SYSTEM_PODS: Final = "/api/v1/namespaces/kube-system/pods"
TIER: Final = "control-plane"
"""Value of the `tier` label on kubeadm's static pods."""
ETCD_METRICS_PORT: Final = 2381
BACKOFF_RESTARTS: Final = 3
"""Restart threshold for control plane containers. At this many restarts or more, a drill assumes a long back-off.

After this many restarts within ten minutes, the kubelet waits 40 s or more before the next restart.
"""
HEALTH_TIMEOUT: Final = 1.0
"""Timeout of a drill's health check requests, in seconds. A machine that responds later counts as unhealthy."""


class UnhealthyError(Exception):
    """The cluster is not healthy enough for a drill. The message lists the problems."""


class UnreadyError(UnhealthyError):
    """The cluster cannot be used for a drill in its current state. No fault was injected."""


@dataclass(frozen=True)
class HttpResponse:
    status: int
    content: str


def is_leader(metrics: str) -> bool:
    return "etcd_server_is_leader 1" in metrics.splitlines()


def failed_checks(response: str) -> str:
    return "; ".join(line.removeprefix("[-]") for line in response.splitlines() if line.startswith("[-]"))


def can_take_over(metrics: str) -> bool:
    return f"kube_ha_{STANDS_BY} 1" in metrics.splitlines()


def redundancy_problems(
    members: Mapping[str, str | None],
    masters: Mapping[str, str | None],
    nodes: Sequence[Mapping[str, Any]],
    pods: Sequence[Mapping[str, Any]],
    balancers: Mapping[str, bool],
) -> list[str]:
    """Return a message for each unhealthy etcd member, control plane node, load balancer and system pod.

    An empty list means that all of them are healthy.

    Args:
        members: Maps each expected etcd member to its /readyz error, or to None if it is ready.
        masters: Maps each expected control plane node to its /readyz error, or to None if it is ready.
        balancers: Maps each load balancer to True if it is serving and can take over the virtual IP.
    """
    problems = [f"etcd member {name}: {readyz_error}" for name, readyz_error in members.items() if readyz_error]
    problems += [
        f"load balancer {name} is not serving or cannot take over the virtual IP"
        for name, healthy in balancers.items()
        if not healthy
    ]
    problems += [f"control plane node {name}: {readyz_error}" for name, readyz_error in masters.items() if readyz_error]
    ready_nodes = ready_node_names(nodes)
    problems += [f"node {name} is not Ready" for name in masters if name not in ready_nodes]
    for pod in pods:
        if _is_worker_daemon(pod, masters) or pod["metadata"].get("labels", {}).get("k8s-app") in IGNORED_ADD_ONS:
            continue
        # A finished pod stays in the API until garbage collection. Its controller has created another pod.
        if pod.get("status", {}).get("phase") in ("Succeeded", "Failed"):
            continue
        name = pod["metadata"]["name"]
        for status in pod.get("status", {}).get("containerStatuses", []):
            reason = status.get("state", {}).get("waiting", {}).get("reason")
            if reason == "CrashLoopBackOff":
                problems.append(f"pod {name} is in CrashLoopBackOff after {status.get('restartCount')} restarts")
        if not _has_condition(pod, "Ready"):
            problems.append(f"pod {name} is not ready")
    return problems


def ready_node_names(nodes: Sequence[Mapping[str, Any]]) -> set[str]:
    return {node["metadata"]["name"] for node in nodes if _has_condition(node, "Ready")}


def _is_worker_daemon(pod: Mapping[str, Any], masters: Collection[str]) -> bool:
    """Return whether a pod is a DaemonSet pod on a worker. Such pods do not affect control plane health."""
    owners = {owner["kind"] for owner in pod["metadata"].get("ownerReferences", [])}
    return "DaemonSet" in owners and pod["spec"].get("nodeName") not in masters


def backed_off_nodes(pods: Sequence[Mapping[str, Any]]) -> list[str]:
    node_names = {
        str(pod["spec"]["nodeName"])
        for pod in pods
        for status in pod.get("status", {}).get("containerStatuses", [])
        if status.get("restartCount", 0) >= BACKOFF_RESTARTS and pod["metadata"].get("labels", {}).get("tier") == TIER
    }
    return sorted(node_names)


def _has_condition(resource: Mapping[str, Any], kind: str) -> bool:
    conditions = resource.get("status", {}).get("conditions", [])
    return any(condition["type"] == kind and condition["status"] == "True" for condition in conditions)


def scenario(machines: Sequence[Machine]) -> str:
    """Infer the cluster's scenario (development, production or critical) from its machines.

    The scenario determines which SLOs apply.
    """
    if any(machine.role == "member" for machine in machines):
        return "critical"
    return "development" if sum(machine.role == "master" for machine in machines) == 1 else "production"


class Cluster:
    def __init__(self, config: Path, injector: Injector) -> None:
        self.access = kubeconfig.load(config).with_fast_handshakes()
        self.api = Api(self.access)
        self._injector = injector
        self.machines = tuple(injector.machines())
        self._pool = ThreadPoolExecutor(max_workers=2 * len(self.machines) + 1)
        self._leader: Machine | None = None

    def with_role(self, role: str) -> list[Machine]:
        return [machine for machine in self.machines if machine.has_role(role)]

    def leader(self) -> str | None:
        """Return the name of the etcd leader's machine, or None if there is no reachable leader."""
        # Serving metrics costs a member 8 ms of CPU, so query only the last known leader while it still leads. Use a
        # local variable, because another thread may set `self._leader` to None.
        leader = self._leader
        if leader is None or not _is_leader(leader):
            members = self._etcd_machines()
            leading = self._pool.map(_is_leader, members)
            leader = next((machine for machine, leads in zip(members, leading, strict=True) if leads), None)
            self._leader = leader
        return None if leader is None else leader.name

    def view(self) -> View:
        """Return the cluster's current machines, etcd leader and active load balancer.

        A drill uses this information to choose the target of a fault.
        """
        return View(self.machines, self.leader(), self._active_balancer())

    def redundancy_problems(self) -> list[str]:
        self._refresh_machines()
        members, masters, balancers = self._etcd_machines(), self.with_role("master"), self.with_role("balancer")
        member_errors = self._pool.map(lambda machine: _member_problem(machine.address), members)
        serving = self._pool.map(lambda machine: _is_balancer_healthy(machine.address), balancers)
        master_errors = self._pool.map(lambda machine: self._readyz(machine.address), masters)
        try:
            nodes = self.api.call("GET", "/api/v1/nodes")["items"]
            pods = self.api.call("GET", SYSTEM_PODS)["items"]
        except ApiError as error:
            return [f"the API endpoint does not respond: {error}"]
        return redundancy_problems(
            {machine.name: problem for machine, problem in zip(members, member_errors, strict=True)},
            {machine.name: problem for machine, problem in zip(masters, master_errors, strict=True)},
            nodes,
            pods,
            {machine.name: serves for machine, serves in zip(balancers, serving, strict=True)},
        )

    def backed_off_nodes(self) -> list[str]:
        try:
            node_names = backed_off_nodes(self.api.call("GET", SYSTEM_PODS)["items"])
        except ApiError as error:
            raise InjectionError(f"cannot read container restart counts: {error}") from error
        return [machine.name for machine in self.with_role("master") if machine.name in node_names]

    def _etcd_machines(self) -> list[Machine]:
        return [machine for machine in self.machines if machine.member]

    def _refresh_machines(self) -> None:
        """Reload the list of machines, because a replaced machine may have a new address.

        A known machine that the cloud does not list at the moment stays in the list.
        """
        with suppress(InjectionError):
            current = {machine.name: machine for machine in self._injector.machines()}
            self.machines = tuple(({machine.name: machine for machine in self.machines} | current).values())

    def request_counters(self) -> dict[str, Counts]:
        """Return the request counters of each API server that responds."""
        masters = self.with_role("master")
        results = self._pool.map(lambda machine: self._counts(machine.address), masters)
        return {machine.name: counters for machine, counters in zip(masters, results, strict=True) if counters}

    def _counts(self, address: str) -> Counts | None:
        try:
            return parse_counts(str(Api(self.access, host=address, port=API_PORT).call("GET", "/metrics")))
        except ApiError:
            return None

    def _readyz(self, address: str) -> str | None:
        try:
            Api(self.access, host=address, port=API_PORT, timeout=HEALTH_TIMEOUT).call("GET", "/readyz")
        except ApiError as error:
            return str(error)
        return None

    def _active_balancer(self) -> str | None:
        """Return the name of the load balancer that holds the virtual IP, or None."""
        for machine in self.with_role("balancer"):
            try:
                addresses = self._injector.run(machine.name, "ip", "-4", "-oneline", "address", "show")
            except InjectionError:
                continue
            if f" {self.access.host}/" in addresses:
                return machine.name
        return None


def _is_leader(machine: Machine) -> bool:
    response = http_get(machine.address, ETCD_METRICS_PORT, "/metrics")
    return response is not None and is_leader(response.content)


def _is_balancer_healthy(address: str) -> bool:
    """Return whether a load balancer accepts connections and is ready to take over the virtual IP.

    Accepting connections is not enough. After a load balancer starts to accept them, it needs another 0.5 s before it
    can take over the virtual IP.
    """
    try:
        socket.create_connection((address, API_PORT), timeout=HEALTH_TIMEOUT).close()
    except OSError:
        return False
    response = http_get(address, AGENT_PORT, "/metrics")
    return response is not None and can_take_over(response.content)


def _member_problem(address: str) -> str | None:
    """Return why an etcd member is not ready, or None. A ready member is a voter that serves linearizable reads."""
    response = http_get(address, ETCD_METRICS_PORT, "/readyz")
    if response is None:
        return "does not respond"
    return (
        None
        if response.status == http.client.OK
        else failed_checks(response.content) or f"responds with status {response.status}"
    )


def http_get(address: str, port: int, path: str) -> HttpResponse | None:
    """Send an HTTP GET request. Return None if there is no response."""
    connection = http.client.HTTPConnection(address, port, timeout=HEALTH_TIMEOUT)
    try:
        # gzip reduces etcd's metrics from 200 kB to 15 kB. Uncompressed, polling would saturate a 2 Mbit/s link.
        connection.request("GET", path, headers={"Accept-Encoding": "gzip"})
        response = connection.getresponse()
        content = response.read()
        compressed = response.headers["Content-Encoding"] == "gzip"
        return HttpResponse(response.status, (gzip.decompress(content) if compressed else content).decode())
    except OSError, http.client.HTTPException:
        return None
    finally:
        connection.close()
