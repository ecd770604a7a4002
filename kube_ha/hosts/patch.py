"""Update the hosts' operating systems, one control plane or etcd host at a time, and the workers in batches.

The store records the finished hosts, and each host records its own update. An interrupted run therefore resumes.
"""

import hashlib
import secrets
import socket
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from typing import Any, Final

from kube_ha.hosts.fleet import Fleet, Host
from kube_ha.hosts.nodes import Nodes
from kube_ha.hosts.session import RemoteStore, Session, agent_of, agent_problem
from kube_ha.hosts.ssh import HostError, UnreachableError
from kube_ha.hosts.waiting import Reporter
from kube_ha.node.base.cloud import NotFoundError
from kube_ha.node.etcd.lock import ClusterLock, LockedError
from kube_ha.node.etcd.record import Keys, Stored
from kube_ha.node.hosts import patching
from kube_ha.node.hosts.release import HostRole
from kube_ha.node.kubernetes.api import nodes

KEY: Final = "hosts/patch.json"
CORDONED: Final = "kube-ha/drained-for-patch"
"""Annotation on a Node that a patch has cordoned. `kube-ha up` does not uncordon such a Node."""
RESUME_SECONDS: Final = 24 * 3600
"""Age after which an interrupted run starts again, because its finished hosts may need newer updates."""
UPDATE_SECONDS: Final = 3600.0
BOOT_SECONDS: Final = 900.0
LOCK_SECONDS: Final = 120.0


@dataclass(frozen=True, kw_only=True)
class Request:
    command: str = ""
    """Shell command that updates a host. If empty, the host's package manager installs all updates."""
    always_reboot: bool = False
    names: Sequence[str] = ()
    """Hosts to patch. If empty, all hosts."""
    batch: int | None = None
    boot_seconds: float = BOOT_SECONDS

    @property
    def digest(self) -> str:
        return hashlib.sha256(repr((self.command, self.always_reboot)).encode()).hexdigest()


class Progress(Stored):
    run: str
    digest: str
    started_at: float
    done: tuple[str, ...] = ()
    current: tuple[str, ...] = ()
    """The hosts whose patch has started and has not passed the checks."""


def resumed(earlier: Progress | None, request: Request, now: float) -> Progress:
    """Return the progress to continue from. An unfinished host stays first, even if the command was corrected."""
    if earlier and earlier.digest == request.digest and now - earlier.started_at < RESUME_SECONDS:
        return earlier
    current = earlier.current if earlier else ()
    return Progress(run=secrets.token_hex(8), digest=request.digest, started_at=now, current=current)


def batches(hosts: Sequence[Host], progress: Progress, size: int | None) -> list[list[Host]]:
    """Return the order of the hosts. The first worker goes alone, and the default batch is a tenth of the workers."""
    size = size or max(1, sum(host.role is HostRole.WORKER for host in hosts) // 10)
    waiting = [host for host in hosts if host.name not in (*progress.done, *progress.current)]
    workers = sorted((host for host in waiting if host.role is HostRole.WORKER), key=lambda h: (h.zone, h.name))
    is_tried = any(host.role is HostRole.WORKER and host not in waiting for host in hosts)
    first = 0 if is_tried else 1
    groups = [
        [host for host in hosts if host.name in progress.current],
        *([host] for host in waiting if host.role is not HostRole.WORKER),
        workers[:first],
        *(workers[start : start + size] for start in range(first, len(workers), size)),
    ]
    return list(filter(None, groups))


class Patch:
    """The methods raise `HostError` or `CloudError`.

    `check` runs the application checks on the named Nodes, or on a sample, and returns the failures.
    """

    def __init__(
        self, fleet: Fleet, request: Request, reporter: Reporter, check: Callable[[Sequence[str]], Sequence[str]]
    ) -> None:
        self._fleet, self._request, self._reporter, self._check = fleet, request, reporter, check
        self._nodes = Nodes(fleet)
        earlier = None
        with suppress(NotFoundError):
            earlier = Progress.model_validate_json(fleet.store.get(KEY)[0])
        self.progress = resumed(earlier, request, time.time())
        self.statuses = fleet.each(fleet.hosts, self._status)
        selected = [host for host in fleet.hosts if host.name in (request.names or [host.name])]
        # A worker that has not come back from this patch stops it again.
        awaited = [host for host in selected if host.name in self.progress.current]
        self.absent = [
            host.name for host in fleet.workers if "error" in self.statuses[host.name] and host not in awaited
        ]
        self.batches = batches(
            [host for host in selected if host.name not in self.absent], self.progress, request.batch
        )

    def run(self) -> None:
        unfinished = [host.name for batch in self.batches[:1] for host in batch if host.name in self.progress.current]
        if problems := self._unhealthy(besides=unfinished):
            lines = (f"{name}: {reason}" for name, reason in problems.items())
            raise HostError("\n".join([*lines, "No host was changed. Repair the cluster first (`kube-ha status`)"]))
        if not unfinished and (failures := self._check(())):
            raise HostError("\n".join([*failures, "No host was changed, because applications do not work already"]))
        for batch in self.batches:
            names = tuple(host.name for host in batch)
            self._await_others(names)
            self._save(current=names)
            self._patch(batch)
            self._save(current=(), done=(*self.progress.done, *names))
            self._reporter.progress(f"{', '.join(names)}: done")
        self._fleet.store.delete(KEY)

    def _save(self, **changes: object) -> None:
        self.progress = self.progress.model_copy(update=changes)
        self._fleet.store.put(KEY, self.progress.encode())

    def _patch(self, batch: Sequence[Host]) -> None:
        fleet, names = self._fleet, [host.name for host in batch if host.role is not HostRole.ETCD]
        self._await(batch, lambda host: self._status(host).get("error", ""))
        # Pods of the only Node have no other place.
        if len(registered := self._nodes.all()) > 1:
            for name in filter(registered.__contains__, names):
                self._drain(registered[name])
        with self._locked(batch[0]):
            fleet.each(batch, self._update)
            old_boots = fleet.each(batch, self._reboot)

            def is_back(host: Host) -> str:
                status = self._status(host)
                return "rebooting" if "error" in status or status["boot_id"] == old_boots[host.name] else ""

            self._await(batch, is_back)
        fleet.resume()
        self._await(batch, lambda host: self._problem(host, self._nodes.all()))
        if names and (failures := self._check(names)):
            raise HostError("\n".join([*failures, f"Applications do not work on {', '.join(names)} after the patch"]))
        for node in (node for name, node in self._nodes.all().items() if name in names):
            self._nodes.undo_drain(node, CORDONED)

    def _drain(self, node: nodes.Node) -> None:
        self._reporter.progress(f"{nodes.name(node)}: draining")
        try:
            self._nodes.evict(node, CORDONED)
        except HostError as error:
            raise HostError(
                f"cannot drain {nodes.name(node)}: {error}\nCheck `kubectl get poddisruptionbudgets --all-namespaces`"
            ) from None

    def _update(self, host: Host) -> None:
        session, run_id = self._fleet[host], self.progress.run

        def await_end() -> None:
            def running() -> Mapping[str, str]:
                return {host.name: "updating"} if session.call("patch_state", run_id=run_id)["is_running"] else {}

            self._reporter.wait(running, f"The update still runs. Its output is in {patching.LOG}.", UPDATE_SECONDS)

        await_end()
        if session.call("patch_state", run_id=run_id)["status"] != "0":
            session.call("start_patch", run_id=run_id, command=self._request.command)
            await_end()
        if (state := session.call("patch_state", run_id=run_id))["status"] != "0":
            outcome = f"failed with exit code {state['status']}" if state["status"] else "was interrupted"
            raise HostError(
                "\n  ".join([f"{host.name}: the update {outcome}. {patching.LOG} ends with:", *state["log"]])
            )

    def _reboot(self, host: Host) -> str:
        """Start a reboot if one is needed. Return the ID of the boot that must end, or an empty string."""
        session = self._fleet[host]
        status, state = session.call("status"), session.call("patch_state", run_id=self.progress.run)
        is_wanted = self._request.always_reboot and not state["has_rebooted"]
        if not (reason := status["reboot_reason"] or "--reboot asks for it" * is_wanted):
            return ""
        self._reporter.progress(f"{host.name}: rebooting, because {reason}")
        # The shutdown can end the connection before the response is sent.
        with suppress(UnreachableError):
            session.call("reboot")
        session.close()
        return str(status["boot_id"])

    @contextmanager
    def _locked(self, host: Host) -> Iterator[None]:
        """Keep the agents from taking another control plane or etcd host out of service."""
        fleet = self._fleet
        with ExitStack() as stack:
            if host.role is not HostRole.WORKER and (others := [other for other in fleet.with_agent if other != host]):
                store = RemoteStore(stack.enter_context(Session(other.target, fleet.uid)) for other in others)
                lock = ClusterLock(store, Keys(fleet.uid).lock, f"kube-ha patch on {socket.gethostname()}")

                def acquire() -> Mapping[str, str]:
                    try:
                        stack.enter_context(lock.hold_while_alive(f"patch {host.name}", LOCK_SECONDS))
                    except LockedError as error:
                        return {host.name: f"waiting, because {error}"}
                    return {}

                self._reporter.wait(acquire, "Check `kube-ha status`.")
                # The drain may have taken minutes.
                self._await_others([host.name])
            yield

    def _await(self, hosts: Sequence[Host], problem: Callable[[Host], str]) -> None:
        def pending() -> Mapping[str, str]:
            return {name: reason for name, reason in self._fleet.each(hosts, problem).items() if reason}

        advice = "The host has not come back, so the patch has stopped. Check its console, or `kube-ha logs HOST`."
        self._reporter.wait(pending, advice, self._request.boot_seconds)

    def _await_others(self, names: Sequence[str]) -> None:
        self._reporter.wait(lambda: self._unhealthy(besides=names), "Check `kube-ha status`.")

    def _status(self, host: Host) -> dict[str, Any]:
        try:
            return dict(self._fleet[host].call("status"))
        except HostError as error:
            return {"error": str(error).removeprefix(f"{host.name}: ")}

    def _problem(self, host: Host, registered: Mapping[str, nodes.Node] | None) -> str:
        """Return why a host is not in service. Without `registered`, ignore its Node."""
        if "error" in (status := self._status(host)):
            return str(status["error"])
        if "boot_id" not in status or status["switching"] or status["release"] != host.release:
            return "the host does not run the current release of kube-ha. Run `kube-ha up`"
        if host.role is not HostRole.WORKER and (problem := agent_problem(agent_of(status))):
            return problem
        if registered is None or host.role is HostRole.ETCD:
            return ""
        # After a short reboot, the Node is still Ready from before.
        if (node := registered.get(host.name)) is None or node["status"]["nodeInfo"]["bootID"] != status["boot_id"]:
            return "the kubelet has not reported yet"
        return "" if nodes.ready(node) else f"the Node is not Ready: {nodes.why_not_ready(node)}"

    def _unhealthy(self, besides: Sequence[str]) -> Mapping[str, str]:
        others = (host for host in self._fleet.hosts if host.name not in (*besides, *self.absent))
        reasons = self._fleet.each(others, lambda host: self._problem(host, None))
        return {name: reason for name, reason in reasons.items() if reason}
