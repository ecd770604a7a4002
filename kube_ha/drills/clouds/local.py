"""Inject faults into a local stack.

The local cloud's daemon injects some faults. Others are commands that run on the machines.
"""

from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final

from kube_ha.drills.clouds import disk
from kube_ha.drills.clouds.injector import InjectionError
from kube_ha.drills.deployer import Deployer
from kube_ha.drills.fault import Inject, Machine
from kube_ha.drills.results.conditions import cluster_uids, machine_documents, user_data_hash
from kube_ha.local.clients.bucket_client import BucketClient
from kube_ha.local.clients.client import Client, CloudRefusalError, UnreachableError
from kube_ha.local.clients.faults import Faults, NotRunningError
from kube_ha.local.cloud.specs import Kind
from kube_ha.local.cloud.view import MachineView
from kube_ha.local.linux.cuts import CutKind
from kube_ha.local.linux.processors import is_overloaded
from kube_ha.node.balancers.keepalived import INTERFACE
from kube_ha.node.base.machine import PodSecurity
from kube_ha.node.base.programs import output_of
from kube_ha.node.base.step import Paths
from kube_ha.node.kubernetes.pod_security import first_configuration

SLOW_LINK: Final = ("rate", "1mbit", "burst", "10kb", "latency", "200ms")
"""Arguments for tc-tbf(8) that limit a machine's outgoing traffic to 1 Mbit/s. Packets queued over 200 ms are dropped.
"""
FILLER: Final = Paths().etcd_volume / "drill-filler"
FILL: Final = f"""
fallocate --length "$(df --output=avail --block-size=1 {FILLER.parent} | tail -n 1)" {FILLER}
cat /dev/zero >> {FILLER} 2>/dev/null || sync
"""
"""Script that fills the disk. It allocates the available space, then writes into the space reserved for root."""
PROGRAMS: Final = (
    "etcd",
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "haproxy",
    "keepalived",
)
PROCESS_PATTERNS: Final = {"haproxy": "haproxy|nginx|envoy"}
"""Maps program names to the pkill patterns that find their processes.

The pattern for `haproxy` also matches Nginx and Envoy, because a load balancer may run any of the three.
"""
CROWDED_PACE: Final = 2.5
PATH_VARIABLE: Final = f"PATH={Paths().binaries}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


class LocalInjector:
    inside = True
    recovery_seconds = 180.0

    def __init__(self, stack: str) -> None:
        self._stack = stack
        self._client = Client()
        self._faults = Faults(stack, self._client)
        self._affected: set[str] | None = None
        """Names of the machines to clean up after a fault, such as a paused process or a full disk.

        None means all machines. The value starts as None, because an earlier drill may have left faults behind.
        """
        self._may_have_changed_flags = True

    def machines(self) -> Sequence[Machine]:
        views = self._views()
        if not views:
            raise InjectionError(
                f"stack {self._stack!r} has no machines in the local cloud. Run `kube-ha up --stack"
                f" {self._stack}` first."
            )
        external = any(view.role == "member" for view in views)
        etcd_role = "member" if external else "master"
        return [
            Machine(view.machine, view.role, view.zone, view.address, member=view.role == etcd_role) for view in views
        ]

    @property
    def probe_pace(self) -> float:
        return CROWDED_PACE if is_overloaded(len(self._views())) else 1.0

    def program(self) -> str:
        if rolling := [view.machine for view in self._views() if view.template != view.desired_template]:
            raise InjectionError(
                f"cannot run drills while stack {self._stack} is still updating these machines:"
                f" {', '.join(rolling)}. Wait for the update to finish."
            )
        return user_data_hash(spec["userData"] for spec in self._specs(Kind.MACHINE_GROUP))

    def incarnation(self, machine: str) -> str:
        return next((view.instance for view in self._views() if view.machine == machine and view.init_pid), "")

    def unsupported_reason(self, step: Inject) -> str | None:
        return None

    def kill(self, machine: str) -> None:
        with _as_injection_error():
            # A machine that has already stopped has no unsynced data.
            with suppress(FileNotFoundError, ProcessLookupError):
                disk.lose_unsynced(_etcd_volume_path(self._pid(machine)))
            self._faults.kill(machine)

    def power_off(self, machine: str) -> None:
        with _as_injection_error():
            self._faults.power_off(machine)

    def cut(self, target: str, how: str) -> None:
        with _as_injection_error():
            self._faults.cut(target, CutKind(how))

    def signal(self, machine: str, program: str, signal: str) -> None:
        self._mark_affected(machine)
        self.run(machine, "pkill", f"-{signal}", "--exact", _process_pattern(program))

    def wipe(self, machine: str) -> None:
        with _as_injection_error():
            self._faults.wipe(self._volume(machine))

    def fill(self, machine: str) -> None:
        self._mark_affected(machine)
        self.run(machine, "sh", "-c", FILL, timeout=120)

    def slow(self, machine: str, what: str) -> None:
        self._mark_affected(machine)
        pid = self._pid(machine)
        if what == "link":
            _run([*_enter_network(pid), "tc", "qdisc", "replace", "dev", INTERFACE, "root", "tbf", *SLOW_LINK])
            return
        with _as_injection_error():
            disk.throttle(_etcd_volume_path(pid), pid, disk.SLOW_WRITES)

    def change_flag(self, *, broken: bool) -> None:
        self._may_have_changed_flags = True
        self._deployer().change_flag(broken=broken)

    def rollout_problems(self, *, broken: bool) -> list[str]:
        return self._deployer().problems(broken=broken)

    def heal(self) -> None:
        views = self._views()
        if not views:
            return
        disk.unthrottle()
        with _as_injection_error():
            self._faults.heal()
        # Visit only affected machines. Entering ten machines loads two cores for 0.3 s, just as a zone recovers.
        affected = [
            view for view in views if view.init_pid and (self._affected is None or view.machine in self._affected)
        ]
        self._affected = set()
        if affected:
            with ThreadPoolExecutor(max_workers=len(affected)) as pool:
                list(pool.map(self._heal_inside, affected))
        if self._may_have_changed_flags and self._specs(Kind.BUCKET):
            self._deployer().restore()
        self._may_have_changed_flags = False

    def run(self, machine: str, *command: str, timeout: float = 20) -> str:
        with _as_injection_error():
            return _run(self._faults.command(machine, "env", PATH_VARIABLE, *command), timeout=timeout)

    def _heal_inside(self, view: MachineView) -> None:
        programs = "|".join(map(_process_pattern, PROGRAMS))
        try:
            self.run(view.machine, "sh", "-c", f"rm -f {FILLER}; pkill -CONT --exact '{programs}' || true")
            _run([*_enter_network(view.init_pid or 0), "tc", "qdisc", "replace", "dev", INTERFACE, "root", "noqueue"])
        except InjectionError:
            # A machine that has stopped needs no healing. For any other machine, the next `heal` tries again.
            self._mark_affected(view.machine)

    def _mark_affected(self, machine: str) -> None:
        if self._affected is not None:
            self._affected.add(machine)

    def _deployer(self) -> Deployer:
        buckets, groups = self._specs(Kind.BUCKET), self._specs(Kind.MACHINE_GROUP)
        uid = next((uid for group in groups for uid in cluster_uids(group["userData"])), "")
        if not buckets:
            raise InjectionError(f"stack {self._stack} has no bucket. Run `kube-ha up --stack {self._stack}` first.")
        machines = [machine for machine in self.machines() if machine.role in {"master", "member"}]
        documents = [document for group in groups for document in machine_documents(group["userData"])]
        protect = any(document["kubernetes"].get("first_protection") for document in documents)
        level = next(filter(None, (document["kubernetes"].get("first_pod_security") for document in documents)), None)
        first = first_configuration(PodSecurity.model_validate(level) if level else None, protect=protect)
        return Deployer(BucketClient(self._client, self._stack, buckets[0]["name"]), uid, machines, first)

    def _specs(self, kind: Kind) -> list[dict[str, Any]]:
        with _as_injection_error():
            resources = self._client.resources()
        return [item["spec"] for item in resources if item["owner"]["stack"] == self._stack and item["kind"] == kind]

    def _views(self) -> list[MachineView]:
        # Querying an empty local cloud would start its supervisor.
        if not self._client.has_state:
            return []
        with _as_injection_error():
            return self._faults.machines()

    def _pid(self, machine: str) -> int:
        for view in self._views():
            if view.machine == machine and view.init_pid:
                return view.init_pid
        raise InjectionError(f"machine {machine} of stack {self._stack} is not running.")

    def _volume(self, machine: str) -> str:
        with _as_injection_error():
            resources = self._client.resources()
        for slot in _slots(resources, self._stack):
            if slot["machine"] == machine and "volume" in slot:
                return str(slot["volume"])
        raise InjectionError(f"machine {machine} of stack {self._stack} has no volume.")


def _slots(resources: Sequence[dict[str, Any]], stack: str) -> Iterator[dict[str, Any]]:
    for resource in resources:
        if resource["owner"]["stack"] == stack:
            yield from resource["spec"].get("slots", ())


def _process_pattern(program: str) -> str:
    """Return the pkill pattern for a program. The kernel truncates process names to 15 characters."""
    return PROCESS_PATTERNS.get(program, program[:15])


def _enter_network(pid: int) -> list[str]:
    return ["nsenter", f"--target={pid}", "--net", "--"]


def _etcd_volume_path(pid: int) -> Path:
    """Return the host path of the etcd volume in the machine whose init process is `pid`."""
    return Path(f"/proc/{pid}/root") / Paths().etcd_volume.relative_to("/")


@contextmanager
def _as_injection_error() -> Iterator[None]:
    try:
        yield
    except (CloudRefusalError, UnreachableError, NotRunningError) as error:
        raise InjectionError(str(error)) from error


def _run(command: Sequence[str], *, timeout: float = 20) -> str:
    try:
        return output_of(command, InjectionError, timeout=timeout, last_lines=5)
    except OSError as error:
        raise InjectionError(f"{' '.join(command)}: {error}") from error
