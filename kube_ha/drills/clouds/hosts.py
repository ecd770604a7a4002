"""Inject faults into the user's own servers through SSH. Each fault ends by itself (`node/hosts/faults.py`)."""

from collections.abc import Collection, Sequence
from functools import cached_property
from typing import Any, Final

from kube_ha.drills.clouds.injector import InjectionError
from kube_ha.drills.fault import (
    Cut,
    Fault,
    Inject,
    Isolate,
    Kill,
    Machine,
    Overload,
    PowerOff,
    Roll,
    Signal,
    TargetSelector,
)
from kube_ha.drills.results.conditions import releases_hash
from kube_ha.hosts.fleet import Fleet
from kube_ha.hosts.ssh import HostError
from kube_ha.node.hosts.faults import LONGEST_SECONDS
from kube_ha.node.hosts.layout import BALANCER_PORT
from kube_ha.node.hosts.release import HostRole

ROLES: Final = {HostRole.CONTROL_PLANE: "master", HostRole.ETCD: "member", HostRole.WORKER: "worker"}


def is_default(fault: Fault) -> bool:
    """Return whether a fault runs without being named. A reboot needs consent, because a server may not boot."""
    reboots = any(isinstance(step, Kill | PowerOff | Roll) for step in fault.steps)
    return not (fault.named or fault.outage or reboots)


class HostsInjector:
    inside = True
    recovery_seconds = 900.0
    probe_pace = 1.0

    def __init__(self, fleet: Fleet, api_port: int, absent: Collection[str] = ()) -> None:
        self._fleet, self._has_virtual_address = fleet, api_port == BALANCER_PORT
        self._hosts = {host.name: host for host in fleet.hosts if host.name not in absent}
        self._affected = set(self._hosts)
        """Names of the hosts to heal. At first, any host may have a fault from an earlier drill."""
        self._rebooted: set[str] = set()
        self._killed: dict[str, str] = {}
        """Maps each host that was told to reset since the last healing to its boot ID before."""

    @cached_property
    def _old_kernels(self) -> list[str]:
        return [name for name in self._hosts if not self._call(name, "can_cut")]

    def machines(self) -> Sequence[Machine]:
        return [
            Machine(
                host.name, ROLES[host.role], host.zone, host.address, host.member,
                balances=self._has_virtual_address and host.role is HostRole.CONTROL_PLANE,
            )
            for host in self._hosts.values()
        ]  # fmt: skip

    def program(self) -> str:
        return releases_hash(host.release for host in self._hosts.values())

    def incarnation(self, machine: str) -> str:
        try:
            return str(self._call(machine, "status").get("boot_id", ""))
        except InjectionError:
            return ""

    def unsupported_reason(self, step: Inject) -> str | None:
        match step:
            case Kill(target=TargetSelector.BALANCER_AND_MASTER):
                return "needs load balancers on their own machines"
            case Cut(how="link"):
                return "takes a link down, which would also cut SSH. Use the fault that silently drops packets"
            case Cut(how="silent") | Isolate() if self._old_kernels:
                return f"needs Linux 5.16 or newer on {', '.join(self._old_kernels)}"
            case Kill() | PowerOff() | Roll() | Cut() | Isolate() | Signal() | Overload():
                return None
            case _:
                return "changes data, settings or Kubernetes objects that a host cannot restore by itself"

    def kill(self, machine: str) -> None:
        self._killed[machine] = self._restart(machine, "reset_host")

    def power_off(self, machine: str) -> None:
        self._restart(machine, "reboot")

    def cut(self, target: str, how: str) -> None:
        names = [target] if target in self._hosts else [h.name for h in self._hosts.values() if h.zone == target]
        self._affected.update(names)
        self._fleet.each(map(self._hosts.__getitem__, names), lambda host: self._call(host.name, "cut", how=how))

    def signal(self, machine: str, program: str, signal: str) -> None:
        self._affected.add(machine)
        self._call(machine, "send_signal", program=program, name=signal)

    def wipe(self, machine: str) -> None:
        raise InjectionError(f"cannot wipe {machine}: a drill deletes no data on your own hosts")

    def fill(self, machine: str) -> None:
        raise InjectionError(f"cannot fill the disk of {machine}: other programs on your own hosts use it too")

    def slow(self, machine: str, what: str) -> None:
        raise InjectionError(f"cannot slow the {what} of {machine}: other programs on your own hosts use it too")

    def change_flag(self, *, broken: bool) -> None:
        raise InjectionError("cannot change a flag: drills do this only on local stacks")

    def rollout_problems(self, *, broken: bool) -> list[str]:
        return []

    def heal(self) -> None:
        hosts = [self._hosts[name] for name in self._affected]
        try:
            self._fleet.each(hosts, lambda host: self._call(host.name, "end_faults"))
        except InjectionError as error:
            raise InjectionError(f"{error}. The fault ends by itself after {LONGEST_SECONDS} s") from None
        self._affected.clear()
        killed, self._killed = self._killed, {}
        if running := [name for name, boot in killed.items() if self.incarnation(name) == boot]:
            raise InjectionError(f"{', '.join(running)} did not reboot, so the run does not measure a power cut")

    def run(self, machine: str, *command: str, timeout: float = 20) -> str:
        return str(self._call(machine, "execute", command=command, timeout=timeout))

    def _restart(self, machine: str, method: str) -> Any:
        result = self._call(machine, method)
        self._fleet[self._hosts[machine]].close()
        self._rebooted.add(machine)
        return result

    def _call(self, machine: str, method: str, **arguments: Any) -> Any:
        session = self._fleet[self._hosts[machine]]
        if machine in self._rebooted:
            # A connection that was opened while the host went down breaks only at its next use.
            session.close_if_broken()
        try:
            return session.call(method, **arguments)
        except HostError as error:
            raise InjectionError(str(error)) from None
