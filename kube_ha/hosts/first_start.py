"""Test the network and the disks of hosts that are about to start for the first time."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from kube_ha.hosts.firewalls.apply import Firewalls
from kube_ha.hosts.fleet import Fleet, Host
from kube_ha.hosts.ports import connects_to
from kube_ha.hosts.ssh import HostError

SLOW_SYNC_MS: Final = 10
"""Time to flush a write above which etcd's documentation calls a disk too slow."""


def require_open_ports(fleet: Fleet, new: Sequence[Host], firewalls: Firewalls | None = None) -> None:
    """Raise `HostError` if a port that the cluster needs is blocked on the way to or from a new host."""

    def endpoints(host: Host) -> dict[str, tuple[str, str, int]]:
        return {port: (host.address, port.partition("/")[0], int(port.partition("/")[2])) for port in host.ports}

    def blocked_from(source: Host) -> list[list[str]]:
        others = (endpoints(host) for host in new if host != source)
        wanted = [endpoint for ports in others for port, endpoint in ports.items() if connects_to(source, port)]
        blocked = list(fleet[source].call("blocked_ports", ports=wanted))
        # A firewall is the cause only if the host reaches its own port. Otherwise the port's service is down.
        for host in (host for host in fleet.hosts if source in new and host not in new):
            ports = [end for port, end in endpoints(host).items() if end[1] == "tcp" and connects_to(source, port)]
            if failed := fleet[source].call("blocked_ports", ports=ports):
                down = fleet[host].call("blocked_ports", ports=failed)
                # The service may have started between the two tests.
                blocked += fleet[source].call("blocked_ports", ports=[port for port in failed if port not in down])
        return blocked

    try:
        fleet.each(new, lambda host: fleet[host].call("listen", ports=list(endpoints(host).values())))
        # A running host drops VXLAN packets from strangers, but the replies here go to another port.
        results = fleet.each(fleet.hosts, blocked_from)
    finally:
        fleet.each(new, lambda host: fleet[host].call("listen", ports=[]))
    names, blocked = {host.address: host.name for host in fleet.hosts}, defaultdict(list)
    for source, ports in results.items():
        for address, protocol, number in ports:
            blocked[source, names[address]].append(f"{protocol}/{number}")
    if blocked:
        lines = (f"{source} cannot reach {name} on {', '.join(ports)}" for (source, name), ports in blocked.items())
        targets = [host for host in fleet.hosts if host.name in {name for _, name in blocked}]
        commands = firewalls.instructions(targets) if firewalls else ()
        advice = (
            "Open these ports in your firewalls (docs/hosts.md), then run `pulumi up`. On a host with several"
            " interfaces, `ip route get` to another host must show the host's `address` as the source"
        )
        raise HostError("\n".join([*lines, *commands, advice]))


def disk_warnings(fleet: Fleet, new: Sequence[Host]) -> Iterator[str]:
    for host in (host for host in new if host.member):
        if (milliseconds := fleet[host].call("sync_milliseconds")) > SLOW_SYNC_MS:
            yield (
                f"{host.name}: the disk needs {milliseconds:.0f} ms to flush a write, but etcd needs less than"
                f" {SLOW_SYNC_MS} ms. Use an SSD as `etcdDevice`, or raise kube-ha:etcd.electionMs"
            )
