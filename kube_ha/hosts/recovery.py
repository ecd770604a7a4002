"""Found the store again from a surviving host, after most of its hosts have lost their data.

Afterwards the cluster is in the same state as a cluster in a cloud that has lost most of its etcd disks: the survivor
saves its data as a snapshot, and a normal restore follows. `node/hosts/store/membership.py` has the safety rules.
"""

import secrets
import tempfile
from collections.abc import Mapping
from pathlib import Path

from kube_ha.hosts.fleet import Fleet, Host
from kube_ha.hosts.ssh import HostError, UnreachableError
from kube_ha.hosts.waiting import Reporter
from kube_ha.node.hosts.release import ROSTER_KEY
from kube_ha.node.hosts.store.membership import refounding_error


def reached_members(fleet: Fleet) -> list[Host]:
    """Return the member hosts that respond. Raise `HostError` if founding the store on them would be unsafe."""

    def voters(host: Host) -> list[str] | UnreachableError | None:
        try:
            known: list[str] | None = fleet[host].call("known_voters")
        except UnreachableError as error:
            return error
        return known

    results = fleet.each(fleet.members, voters)
    known = {
        host.address: result for host in fleet.members if not isinstance(result := results[host.name], UnreachableError)
    }
    if error := refounding_error(fleet.inventory.roster.members, known):
        details = "".join(f"\n  {result}" for result in results.values() if isinstance(result, UnreachableError))
        raise HostError(
            f"the store has no quorum, and cannot be rebuilt safely, because {error}. Nothing was changed. Start these"
            " hosts, or reinstall them at the same addresses and run `pulumi up`. Otherwise, restore into another stack"
            f" with `kube-ha recover` (docs/hosts.md){details}"
        )
    return [host for host in fleet.members if host.address in known]


def refound(fleet: Fleet, reporter: Reporter) -> None:
    """Replace the store's members on the reachable hosts. Their old data is set aside. Raises `HostError`."""
    hosts, roster = reached_members(fleet), fleet.inventory.roster
    founding = {"token": secrets.token_hex(16), "members": roster.members, "from_file": True}
    try:
        revisions = fleet.each(hosts, lambda host: fleet[host].call("stop_store"))
        newest = max(hosts, key=lambda host: revisions[host.name] or 0)
        if not revisions[newest.name]:
            raise HostError("the store's database is damaged on every reachable host. Use `kube-ha recover`")
        reporter.progress(f"rebuilding the store from {newest.name}")
        with tempfile.TemporaryDirectory() as folder:
            fleet[newest].fetch_file(Path(folder, "store.db"))
            fleet.each(hosts, lambda host: fleet[host].send_file(Path(folder, "store.db")))
        # The survivor goes last. If this is interrupted, every state still has the data on some host.
        for host in sorted(hosts, key=lambda host: host == newest):
            fleet[host].call("set_roster", roster=roster.model_dump_json())
            fleet[host].call("found_store", **founding)
    finally:
        fleet.each(hosts, lambda host: start(fleet, host))

    def starting() -> Mapping[str, str]:
        fleet.store.put(ROSTER_KEY, roster.encode())
        return {}

    reporter.wait(starting, "Check `journalctl -u kube-ha-store` on the hosts.", 120)


def start(fleet: Fleet, host: Host) -> None:
    """Start a host's store again, or all services of a reinstalled host."""
    try:
        fleet[host].call("set_roster", roster=fleet.inventory.roster.model_dump_json())
        fleet[host].call("start_store" if fleet[host].call("status")["release"] else "switch")
    except UnreachableError:
        return
