"""Start and update workers, which have no agent. New workers start together, and the others update one at a time."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Final

from kube_ha.hosts.fleet import Fleet, Host
from kube_ha.hosts.nodes import Nodes, run_kubectl
from kube_ha.hosts.session import encode
from kube_ha.hosts.ssh import HostError
from kube_ha.hosts.waiting import Reporter
from kube_ha.node.base.cloud import NotFoundError
from kube_ha.node.hosts.release import JOIN_TOKEN_KEY
from kube_ha.node.kubernetes import host_configuration
from kube_ha.node.kubernetes.api import nodes
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.node.verify import roll_state
from kube_ha.node.verify.worker_checks import WorkerChecks
from kube_ha.settings.versions.kubernetes_version import minor

ADVICE: Final = "Read that host's log with `kube-ha logs HOST`, then run `pulumi up` again."


class WorkerRollout:
    def __init__(
        self, fleet: Fleet, reporter: Reporter, *, pod_network: bool, skipped_checks: Sequence[str] = ()
    ) -> None:
        self._fleet, self._reporter, self._pod_network = fleet, reporter, pod_network
        self._nodes = Nodes(fleet)
        self._checks = WorkerChecks(self._kubectl, skipped_checks, own_network=pod_network)

    def downgrade(self, version: str) -> None:
        """Update the workers whose kubelet would be newer than API servers of this Kubernetes version."""
        try:
            registered = self._nodes.all() if self._fleet.workers else {}
        except HostError:
            # Without an API server, workers cannot be updated, and the downgrade may be the repair.
            return
        running = {name: nodes.version(node).removeprefix("v") for name, node in registered.items()}
        self._run([host for host in self._fleet.workers if minor(running.get(host.name) or version) > minor(version)])

    def run(self) -> None:
        self._run(self._fleet.workers)

    def _run(self, workers: Sequence[Host]) -> None:
        fleet = self._fleet
        if not workers:
            return
        statuses, registered = fleet.each(workers, lambda host: fleet[host].call("status")), self._nodes.all()
        # A worker that has not joined serves nothing, so it need not wait for its turn.
        idle = [host for host in workers if not statuses[host.name]["joined"]]
        outdated = [host for host in workers if host not in idle and statuses[host.name]["release"] != host.release]
        broken = [host for host in outdated if node_problem(registered.get(host.name), self._pod_network)]
        # A worker may have missed a change of the settings while it was down.
        for key in (host_configuration.DESIRED, host_configuration.WORKING):
            with suppress(NotFoundError):
                give(fleet, workers, key, fleet.store.get(key)[0])
        self._switch([*idle, *broken])
        self._await([host for host in workers if host in broken or host not in outdated])
        try:
            self._update([host for host in outdated if host not in broken])
        except ApiError as error:
            raise HostError(f"cannot update and check the workers: {error}") from None

    def _update(self, outdated: Sequence[Host]) -> None:
        """Update working hosts one at a time. The first host of each group must pass the application checks."""
        unverified, registered, tested_groups = self._checks.unverified(), self._nodes.all(), set()
        resumed = [host for host in self._fleet.workers if host.name in unverified]
        for host in (*resumed, *(host for host in outdated if host not in resumed)):
            group = registered[host.name]["metadata"].get("labels", {}).get(GROUP_LABEL)
            if is_tested := host in resumed or group not in tested_groups:
                self._reporter.progress(f"{host.name}: recording which application checks pass")
                self._checks.before_update(host.name)
            if host in outdated:
                self._nodes.drain(registered[host.name], self._reporter)
                self._switch([host])
                self._await([host])
            if is_tested:
                self._reporter.progress(f"{host.name}: {roll_state.PENDING_TEXT}")
                if failure := self._checks.failure(host.name):
                    raise HostError(f"{host.name}: {roll_state.failure_text(failure)}\n{roll_state.ADVICE}")
            tested_groups.add(group)

    def _kubectl(self, *arguments: str, stdin: str | None = None) -> str:
        """Run kubectl on one host only. The checks expect some commands to fail, and repeat them."""
        return run_kubectl(self._fleet[self._fleet.control_plane[0]], *arguments, stdin=stdin)

    def _switch(self, hosts: Sequence[Host]) -> None:
        fleet = self._fleet
        if not hosts:
            return
        registered = self._nodes.all()
        for host in (host for host in hosts if host.name in registered):
            for arguments in fleet[host].call("node_changes"):
                self._nodes.kubectl(*arguments)
        tokens = self._nodes.create_tokens(host.name for host in hosts)
        fleet.each(hosts, lambda host: give(fleet, [host], JOIN_TOKEN_KEY, tokens[host.name].encode()))
        fleet.each(hosts, lambda host: fleet[host].call("switch"))

    def _await(self, hosts: Sequence[Host]) -> None:
        def pending() -> Mapping[str, str]:
            # Read the Nodes last. kubeadm joins only once the old Node is not Ready, so Ready is then up to date.
            statuses = self._fleet.each(hosts, lambda host: self._fleet[host].call("status"))
            registered, reasons = self._nodes.all(), {}
            for host in hosts:
                status, node = statuses[host.name], registered.get(host.name)
                if status["switching"] or status["release"] != host.release or not status["joined"] or node is None:
                    reasons[host.name] = "joining"
                elif problem := node_problem(node, self._pod_network):
                    reasons[host.name] = problem
                else:
                    self._nodes.undo_drain(node)
            return reasons

        self._reporter.wait(pending, ADVICE)


def node_problem(node: nodes.Node | None, pod_network: bool) -> str:
    """Return why a worker's Node does not work, or an empty string. The user's own network plugin may be missing."""
    if node is None:
        return "the host has no Node"
    is_ready = nodes.ready(node) or (not pod_network and nodes.lacks_network(node))
    return "" if is_ready else f"the Node is not Ready: {nodes.why_not_ready(node)}"


def give(fleet: Fleet, workers: Sequence[Host], key: str, content: bytes) -> None:
    """Give workers their copy of a store object."""
    fleet.each(workers, lambda host: fleet[host].call("give_worker", key=key, content=encode(content)))
