"""Bring all hosts to their wanted releases. Every step can be repeated, so an interrupted rollout resumes.

The agents update the control plane themselves, one host at a time (`node/healing/rolling.py`). This module starts
new hosts, publishes what is wanted, and waits.
"""

import secrets
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from kube_ha.control_plane import machine_progress
from kube_ha.control_plane.machine_progress import Pending
from kube_ha.hosts import first_start, removal
from kube_ha.hosts.firewalls.apply import Firewalls
from kube_ha.hosts.firewalls.rules import Policy
from kube_ha.hosts.fleet import Fleet, Host
from kube_ha.hosts.nodes import Nodes
from kube_ha.hosts.session import agent_of, agent_problem
from kube_ha.hosts.ssh import HostError
from kube_ha.hosts.waiting import Reporter
from kube_ha.hosts.workers import WorkerRollout, node_problem
from kube_ha.node.backup import sealing
from kube_ha.node.base import codes, size
from kube_ha.node.base.cloud import CloudError, NotFoundError
from kube_ha.node.hosts.release import BUCKET_KEY, ROSTER_KEY, Roster
from kube_ha.node.verify import roll_state

SILENT_AGENT_SECONDS: Final = 60.0
"""Time after which an outdated host without a running agent is switched from the workstation."""
STORE_SECONDS: Final = 120.0
VRRP_SECONDS: Final = 30.0

READ_LOG: Final = (
    "Read that host's log with `kube-ha logs HOST`, then run `pulumi up` again. To go back, undo your change first."
)
ALLOW_VRRP: Final = "Allow VRRP (IP protocol 112) between the control plane hosts, then run `pulumi up` again."


@dataclass(frozen=True, kw_only=True)
class Goal:
    size: str
    """Content of the store object `size.KEY`."""
    bucket: str = ""
    """The settings of the backup bucket as JSON, or empty."""
    wrapping_key: str = ""
    """Encrypts the bucket's settings, because etcd hosts can read the store but must not get the cluster's keys."""
    locked: bool = False
    """Whether the bucket must have object lock."""
    pod_network: bool = True
    skipped_checks: Sequence[str] = ()
    firewall: Policy = field(default_factory=Policy)
    kubernetes_version: str = ""


class Rollout:
    def __init__(self, fleet: Fleet, goal: Goal, reporter: Reporter) -> None:
        self._fleet, self._goal, self._reporter = fleet, goal, reporter
        self._silent_since: dict[str, float] = {}
        self._stopped = ""
        """The report of the host at which the application checks stopped the update."""
        self._earliest_failure = 0.0

    def run(self, *, is_first: bool, previous: Sequence[Host] = ()) -> None:
        """Raise `HostError` or `CloudError` on failure.

        Args:
            is_first: Whether no rollout of this cluster has finished. Only then may the store be founded.
            previous: The hosts of the last finished rollout.
        """
        fleet = self._fleet
        statuses = fleet.each(fleet.hosts, lambda host: fleet[host].call("status"))
        new = [host for host in fleet.hosts if not (statuses[host.name]["release"] or statuses[host.name]["switching"])]
        if any(agent and codes.CHECKS_FAILED in agent.codes for agent in map(agent_of, statuses.values())):
            self._earliest_failure = time.monotonic() + roll_state.REPAIR_SECONDS
        # Removed hosts keep their access until they have left.
        names = {host.name for host in fleet.inventory.hosts}
        removed = [host for host in previous if host.name not in names]
        firewalls = Firewalls(self._goal.firewall, (*fleet.inventory.hosts, *removed))
        firewalls.update(fleet.hosts, self._reporter.progress)
        self._check_first(new, firewalls)
        if is_first and not any(status["has_etcd_data"] for status in statuses.values()) and not fleet.has_store():
            self._found_store()
            new = [host for host in new if host in fleet.workers]
        elif not fleet.has_store():
            raise HostError(
                "the cluster's store has no quorum, because too many hosts are down or have lost their data. Start the"
                " hosts that are down. If they were reinstalled, run `kube-ha restore`, which recovers the cluster from"
                " the remaining hosts. If no host has data, see `kube-ha recover` in docs/hosts.md"
            )
        goal = self._goal
        workers = WorkerRollout(fleet, self._reporter, pod_network=goal.pod_network, skipped_checks=goal.skipped_checks)
        if not is_first and goal.kubernetes_version:
            workers.downgrade(goal.kubernetes_version)
        roster = self._publish()
        fleet.each((host for host in new if host not in fleet.workers), lambda host: fleet[host].call("switch"))
        self._reporter.wait(self._pending_agents, READ_LOG)
        if self._stopped:
            raise HostError(f"{self._stopped}\n{roll_state.ADVICE}")
        self._reporter.wait(self._address_conflict, ALLOW_VRRP, VRRP_SECONDS)
        if not is_first:
            fleet[fleet.control_plane[0]].call("rewrap")
        if roster.lost:
            # A restore may have brought back an older list.
            Nodes(fleet).refuse(roster.lost)
        workers.run()
        if roster.leaving:
            lost = removal.finish(fleet, roster.leaving, previous, self._reporter, roster.lost)
            self._distribute(fleet.inventory.roster.model_copy(update={"lost": lost}))
        if removed:
            Firewalls(self._goal.firewall, fleet.inventory.hosts).update(fleet.hosts, self._reporter.progress)

    def _check_first(self, new: Sequence[Host], firewalls: Firewalls) -> None:
        fleet = self._fleet
        if new:
            self._reporter.progress("testing ports and disks")
            fleet.each(new, lambda host: fleet[host].call("check_runc"))
            first_start.require_open_ports(fleet, new, firewalls)
            for warning in first_start.disk_warnings(fleet, new):
                self._reporter.warn(warning)
        if self._goal.bucket:
            try:
                fleet[fleet.control_plane[0]].call("check_bucket", bucket=self._goal.bucket, locked=self._goal.locked)
            except CloudError as error:
                raise HostError(f"cannot use the backup bucket: {error}. Correct kube-ha:backups.bucket") from None

    def _found_store(self) -> None:
        """Found the store on all member hosts, none of which has data of a cluster, and start the agents."""
        fleet, roster = self._fleet, self._fleet.inventory.roster
        founding = {"token": secrets.token_hex(16), "members": roster.members, "from_file": False}
        self._reporter.progress("starting the hosts")
        fleet.each(fleet.with_agent, lambda host: fleet[host].call("stop"))
        fleet.each(fleet.members, lambda host: fleet[host].call("found_store", **founding))
        fleet.each(fleet.with_agent, lambda host: fleet[host].call("set_roster", roster=roster.model_dump_json()))
        fleet.each(fleet.with_agent, lambda host: fleet[host].call("switch"))
        advice = "Check `journalctl -u kube-ha-switch -u kube-ha-store` on the hosts."
        self._reporter.wait(lambda: {} if fleet.has_store() else {"store": "starting"}, advice, STORE_SECONDS)

    def _publish(self) -> Roster:
        store, wanted = self._fleet.store, self._fleet.inventory.roster
        try:
            published = Roster.model_validate_json(store.get(ROSTER_KEY)[0])
        except NotFoundError:
            published = wanted
        roster = removal.with_leaving(wanted, published)
        if roster.lost != published.lost:
            # A name is in use again. Its new host must be able to register.
            Nodes(self._fleet).refuse(roster.lost)
        if self._goal.bucket:
            store.put(BUCKET_KEY, sealing.seal(self._goal.bucket.encode(), self._goal.wrapping_key))
        else:
            store.delete(BUCKET_KEY)
        store.put(size.KEY, self._goal.size.encode())
        self._distribute(roster)
        return roster

    def _distribute(self, roster: Roster) -> None:
        fleet = self._fleet
        fleet.store.put(ROSTER_KEY, roster.encode())
        fleet.each(fleet.hosts, lambda host: fleet[host].call("set_roster", roster=roster.model_dump_json()))

    def _address_conflict(self) -> Mapping[str, str]:
        """Report the hosts that hold the virtual address at once, which happens if a firewall drops VRRP."""
        fleet = self._fleet
        holds = fleet.each(fleet.control_plane, lambda host: fleet[host].call("holds_virtual_address"))
        holders = [name for name in holds if holds[name]]
        return {", ".join(holders): "these hosts all hold the virtual address"} if len(holders) > 1 else {}

    def _pending_agents(self) -> Mapping[str, str]:
        reasons = self._fleet.each(self._fleet.with_agent, self._pending_reason)
        return {} if self._stopped else {name: reason for name, reason in reasons.items() if reason}

    def _pending_reason(self, host: Host) -> str:
        try:
            status = self._fleet[host].call("status")
        except HostError as error:
            return str(error).removeprefix(f"{host.name}: ")
        if status["agent"] or status["release"] == host.release:
            self._silent_since.pop(host.name, None)
        elif time.monotonic() - self._silent_since.setdefault(host.name, time.monotonic()) > SILENT_AGENT_SECONDS:
            # The host is stuck in a bad release, and only its agent would otherwise start the switch.
            self._silent_since.clear()
            self._fleet[host].call("switch")
        pending = pending_of(host, status)
        if pending and pending.has_stopped and time.monotonic() >= self._earliest_failure:
            self._stopped = f"{host.name}: {pending.reason}"
        return pending.reason if pending else ""


def observe(fleet: Fleet, *, pod_network: bool) -> machine_progress.Progress:
    """Return the hosts that do not work, without changing anything. Raises `CloudError`."""
    try:
        hosts = fleet.each(fleet.with_agent, lambda host: pending_of(host, fleet[host].call("status")))
        if fleet.workers and not any(hosts.values()):
            registered = Nodes(fleet).all()
            reasons = {host.name: node_problem(registered.get(host.name), pod_network) for host in fleet.workers}
            hosts = {name: Pending(reason) for name, reason in reasons.items() if reason}
    except HostError as error:
        raise CloudError(str(error)) from None
    return machine_progress.of_machines({name: pending for name, pending in hosts.items() if pending})


def pending_of(host: Host, status: Mapping[str, Any]) -> Pending | None:
    """Return why a host with an agent has not finished, or None."""
    if status["switching"]:
        return Pending("switching to the new release")
    if (agent := agent_of(status)) is None:
        return Pending(agent_problem(agent))
    return machine_progress.pending_of(agent, is_outdated=agent.template != host.release)
