"""The cluster as a drill sees it from outside: who leads, and what is missing."""

import gzip
import http.client
import socket
from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from kube_ha.drills import kubeconfig
from kube_ha.drills.api import Api, ApiError
from kube_ha.drills.fault import Machine, View
from kube_ha.drills.injector import InjectionError, Injector
from kube_ha.drills.server_latency import Counts, counts
from kube_ha.node.balancers.keepalived import STANDS_BY
from kube_ha.node.health import AGENT_PORT
from kube_ha.node.kubernetes import ebs, local_storage, metrics_server

API_PORT: Final = 6443
BESIDE: Final = frozenset({metrics_server.NAME, local_storage.NAME, ebs.CONTROLLER, ebs.NODE})
"""Apps beside the control plane, which serves without them."""
SYSTEM_PODS: Final = "/api/v1/namespaces/kube-system/pods"
TIER: Final = "control-plane"
"""Label `tier` of kubeadm's static pods."""
ETCD_METRICS_PORT: Final = 2381
WORN_RESTARTS: Final = 3
"""After so many restarts of a container within ten minutes kubelet waits for 40 s and longer before the next."""
PATIENCE: Final = 1.0
"""Seconds for one answer when asked whether all is well: a machine that takes longer is not."""


class UnhealthyError(Exception):
    """The cluster is not one that a fault may be tried on; the message lists why."""


class UnreadyError(UnhealthyError):
    """The cluster cannot be drilled as it is; nothing was done to it."""


@dataclass(frozen=True)
class Page:
    """A machine's answer over plain HTTP."""

    status: int
    content: str


def leads(metrics: str) -> bool:
    """Whether a member leads, by its metrics page."""
    return "etcd_server_is_leader 1" in metrics.splitlines()


def failed_checks(answer: str) -> str:
    """Which checks failed, by what a member's /readyz answers when it is not ready."""
    return "; ".join(line.removeprefix("[-]") for line in answer.splitlines() if line.startswith("[-]"))


def stands_by(metrics: str) -> bool:
    """Whether a balancer could take the address, by its agent's metrics page."""
    return f"kube_ha_{STANDS_BY} 1" in metrics.splitlines()


def missing(
    members: Mapping[str, str | None],
    masters: Mapping[str, str | None],
    nodes: Sequence[Mapping[str, Any]],
    pods: Sequence[Mapping[str, Any]],
    balancers: Mapping[str, bool],
) -> list[str]:
    """The parts missing for full redundancy, in words; empty when none is.

    `members` and `masters` are all that there should be, with what is wrong with their /readyz (None: nothing);
    `balancers` all, with whether they serve and stand by.
    """
    problems = [f"etcd member {name}: {wrong}" for name, wrong in members.items() if wrong]
    problems += [
        f"load balancer {name} does not serve, or could not take the address"
        for name, well in balancers.items()
        if not well
    ]
    problems += [f"control plane node {name}: {wrong}" for name, wrong in masters.items() if wrong]
    up = ready(nodes)
    problems += [f"node {name} is not Ready" for name in masters if name not in up]
    for pod in pods:
        if _of_a_worker(pod, masters) or pod["metadata"].get("labels", {}).get("k8s-app") in BESIDE:
            continue
        name = pod["metadata"]["name"]
        for status in pod.get("status", {}).get("containerStatuses", []):
            reason = status.get("state", {}).get("waiting", {}).get("reason")
            if reason == "CrashLoopBackOff":
                problems.append(f"pod {name} is in crash back-off after {status.get('restartCount')} restarts")
        if not _condition(pod, "Ready") and pod.get("status", {}).get("phase") != "Succeeded":
            problems.append(f"pod {name} is not ready")
    return problems


def ready(nodes: Sequence[Mapping[str, Any]]) -> set[str]:
    """Names of the nodes that are Ready."""
    return {node["metadata"]["name"] for node in nodes if _condition(node, "Ready")}


def _of_a_worker(pod: Mapping[str, Any], masters: Collection[str]) -> bool:
    """Whether a pod belongs to a worker, as kube-proxy's do to each node: it says nothing of the control plane."""
    owners = {owner["kind"] for owner in pod["metadata"].get("ownerReferences", [])}
    return "DaemonSet" in owners and pod["spec"].get("nodeName") not in masters


def worn(pods: Sequence[Mapping[str, Any]]) -> list[str]:
    """Nodes on which a container of the control plane was restarted so often that its next restart waits for long."""
    found = {
        str(pod["spec"]["nodeName"])
        for pod in pods
        for status in pod.get("status", {}).get("containerStatuses", [])
        if status.get("restartCount", 0) >= WORN_RESTARTS and pod["metadata"].get("labels", {}).get("tier") == TIER
    }
    return sorted(found)


def _condition(thing: Mapping[str, Any], kind: str) -> bool:
    conditions = thing.get("status", {}).get("conditions", [])
    return any(condition["type"] == kind and condition["status"] == "True" for condition in conditions)


def scenario(machines: Sequence[Machine]) -> str:
    """The scenario that a cluster of these machines is of: it says which floors hold."""
    if any(machine.role == "member" for machine in machines):
        return "critical"
    return "development" if sum(machine.role == "master" for machine in machines) == 1 else "production"


class Cluster:
    """A running cluster."""

    def __init__(self, config: Path, injector: Injector) -> None:
        self.access = kubeconfig.load(config)
        self.api = Api(self.access)
        self._injector = injector
        self.machines = tuple(injector.machines())
        self._pool = ThreadPoolExecutor(max_workers=2 * len(self.machines) + 1)
        self._leader: Machine | None = None

    def of(self, role: str) -> list[Machine]:
        """Machines of a role."""
        return [machine for machine in self.machines if machine.role == role]

    def leader(self) -> str | None:
        """Machine of the etcd leader; None while there is none or it is not to be reached."""
        # Its metrics take a member 8 ms of a core (measured): the last leader alone is asked, as long as it leads.
        # Two threads ask: what one has found must not become None under the other.
        leader = self._leader
        if leader is None or not _leads(leader):
            carriers = self._carriers()
            leading = self._pool.map(_leads, carriers)
            leader = next((machine for machine, leads in zip(carriers, leading, strict=True) if leads), None)
            self._leader = leader
        return None if leader is None else leader.name

    def view(self) -> View:
        """The cluster as targets are chosen from it."""
        return View(self.machines, self.leader(), self._active_balancer())

    def missing(self) -> list[str]:
        """The parts missing for full redundancy, in words."""
        self._find_again()
        members, masters, balancers = self._carriers(), self.of("master"), self.of("balancer")
        unwell = self._pool.map(lambda machine: _unready(machine.address), members)
        serving = self._pool.map(lambda machine: _balances(machine.address), balancers)
        wrong = self._pool.map(lambda machine: self._readyz(machine.address), masters)
        try:
            nodes = self.api.call("GET", "/api/v1/nodes")["items"]
            pods = self.api.call("GET", SYSTEM_PODS)["items"]
        except ApiError as error:
            return [f"the endpoint does not answer: {error}"]
        return missing(
            {machine.name: problem for machine, problem in zip(members, unwell, strict=True)},
            {machine.name: problem for machine, problem in zip(masters, wrong, strict=True)},
            nodes,
            pods,
            {machine.name: serves for machine, serves in zip(balancers, serving, strict=True)},
        )

    def worn(self) -> list[str]:
        """Masters on which a container was restarted so often that its next restart waits for long.

        Raises:
            InjectionError: the API does not answer.
        """
        try:
            found = worn(self.api.call("GET", SYSTEM_PODS)["items"])
        except ApiError as error:
            raise InjectionError(f"how often containers were restarted: {error}") from error
        return [machine.name for machine in self.of("master") if machine.name in found]

    def _carriers(self) -> list[Machine]:
        return [machine for machine in self.machines if machine.member]

    def _find_again(self) -> None:
        """Refresh the machines: a replaced one may have another address. None is forgotten meanwhile."""
        with suppress(InjectionError):
            now = {machine.name: machine for machine in self._injector.machines()}
            self.machines = tuple(({machine.name: machine for machine in self.machines} | now).values())

    def counted(self) -> dict[str, Counts]:
        """The request counters of each API server that answers."""
        masters = self.of("master")
        found = self._pool.map(lambda machine: self._counts(machine.address), masters)
        return {machine.name: one for machine, one in zip(masters, found, strict=True) if one}

    def _counts(self, address: str) -> Counts | None:
        try:
            return counts(str(Api(self.access, host=address, port=API_PORT).call("GET", "/metrics")))
        except ApiError:
            return None

    def _readyz(self, address: str) -> str | None:
        try:
            Api(self.access, host=address, port=API_PORT, timeout=PATIENCE).call("GET", "/readyz")
        except ApiError as error:
            return str(error)
        return None

    def _active_balancer(self) -> str | None:
        """The balancer that has the endpoint's address."""
        for machine in self.of("balancer"):
            try:
                addresses = self._injector.run(machine.name, "ip", "-4", "-oneline", "address", "show")
            except InjectionError:
                continue
            if f" {self.access.host}/" in addresses:
                return machine.name
        return None


def _leads(machine: Machine) -> bool:
    page = get(machine.address, ETCD_METRICS_PORT, "/metrics")
    return page is not None and leads(page.content)


def _balances(address: str) -> bool:
    """Whether a balancer serves, and would take the address from the other one: it serves half a second earlier."""
    try:
        socket.create_connection((address, API_PORT), timeout=PATIENCE).close()
    except OSError:
        return False
    page = get(address, AGENT_PORT, "/metrics")
    return page is not None and stands_by(page.content)


def _unready(address: str) -> str | None:
    """Why a member is not ready. A ready one is a voter that reads what a quorum has agreed on."""
    page = get(address, ETCD_METRICS_PORT, "/readyz")
    if page is None:
        return "does not answer"
    return None if page.status == http.client.OK else failed_checks(page.content) or f"answers {page.status}"


def get(address: str, port: int, path: str) -> Page | None:
    """A page; None when there is no answer."""
    connection = http.client.HTTPConnection(address, port, timeout=PATIENCE)
    try:
        # 15 kB of etcd's metrics instead of 200: over a link of 2 Mbit/s these took a second, of each second.
        connection.request("GET", path, headers={"Accept-Encoding": "gzip"})
        answer = connection.getresponse()
        content = answer.read()
        packed = answer.headers["Content-Encoding"] == "gzip"
        return Page(answer.status, (gzip.decompress(content) if packed else content).decode())
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()
