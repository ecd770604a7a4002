"""Take hosts out of the cluster, before Pulumi removes kube-ha from them."""

from collections.abc import Mapping, Sequence
from contextlib import suppress

from kube_ha.hosts.fleet import Fleet, Host
from kube_ha.hosts.nodes import Nodes
from kube_ha.hosts.session import Session, agent_of, agent_problem
from kube_ha.hosts.ssh import HostError, Target
from kube_ha.hosts.waiting import Reporter
from kube_ha.node.etcd.record import Keys, Record, peer_url
from kube_ha.node.hosts.release import Entry, Roster
from kube_ha.node.kubernetes.api import nodes


def with_leaving(wanted: Roster, published: Roster) -> Roster:
    """Return `wanted` together with the hosts that must leave.

    A host whose name now has another address is left out at once, because two hosts must not act under one name.
    """
    names = {host.name for host in wanted.hosts}
    leaving = (host for host in (*published.hosts, *published.leaving) if host.name not in names)
    lost = (name for name in published.lost if name not in names)
    return Roster(hosts=wanted.hosts, leaving=tuple(leaving), lost=tuple(lost))


def finish(
    fleet: Fleet, leaving: Sequence[Entry], previous: Sequence[Host], reporter: Reporter, lost: tuple[str, ...] = ()
) -> tuple[str, ...]:
    """Wait until the hosts have left both etcds, then drain and stop them, and delete their Nodes.

    Return `lost` together with the names of the hosts that could not be stopped.
    """
    keys, kubernetes = Keys(fleet.uid), Nodes(fleet)
    reused = {host.address for host in fleet.members}

    def still_members() -> Mapping[str, str]:
        urls = Record.model_validate_json(fleet.store.get(keys.record)[0]).members.values()
        addresses = {member["address"] for member in fleet.store.call("store_members")}
        return {
            host.name: "leaving etcd"
            for host in leaving
            if host.address not in reused and (host.address in addresses or peer_url(host.address) in urls)
        }

    reporter.wait(still_members, "A member leaves only if the others keep a quorum. Check `kube-ha status`.")
    registered = kubernetes.all()
    for host in leaving:
        target = next((old.target for old in previous if old.name == host.name), None)
        # The pods of a dead host never end, even while its Node is still Ready.
        is_up = target is not None and call_once(target, fleet.uid, "status")
        if is_up and host.name in registered and nodes.ready(registered[host.name]):
            kubernetes.drain(registered[host.name], reporter)
        # A running kubelet would register its Node again.
        if not (target and is_up and call_once(target, fleet.uid, "stop")):
            lost = tuple(sorted({*lost, host.name}))
            kubernetes.refuse(lost)
        kubernetes.delete(host.name)
        for key in (keys.presence(host.name), keys.heartbeat(host.name), keys.healed(host.name)):
            fleet.store.delete(key)
    return lost


def call_once(target: Target, uid: str, method: str) -> bool:
    """Return whether a request to a host succeeded."""
    with suppress(HostError), Session(target, uid) as session:
        session.call(method)
        return True
    return False


def require_healthy_others(others: Sequence[Target], uid: str, replaced: Sequence[str]) -> None:
    """Raise `HostError` unless the members that stay are ready, so that etcd keeps its quorum without the replaced."""
    for target in others:
        with Session(target, uid) as session:
            problem = agent_problem(agent_of(session.call("status")))
        if problem:
            raise HostError(
                f"{target.name}: the host is not ready ({problem}),"
                f" so etcd may need the data of {', '.join(replaced)}. Repair {target.name} first"
            )
