"""Keep each local machine running: boot the machine, watch it, and boot a replacement when it stops."""

import contextlib
import math
import os
import select
import signal
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto
from pathlib import Path

from pydantic import ConfigDict, Field

from kube_ha.local.cloud.specs import MachineGroup
from kube_ha.local.linux import cgroups, disks, machines, netns, network, processors, starvation, volumes
from kube_ha.local.linux.commands import CommandError
from kube_ha.local.linux.machines import BootError, Incarnation, MachineLocation
from kube_ha.local.linux.processes import POWER_OFF_SIGNAL
from kube_ha.node.base.messages import describe_error
from kube_ha.node.healing.heartbeat import Report

POWER_OFF_TIMEOUT = 120.0
"""Seconds allowed for a graceful shutdown. A control plane node may need about 70 seconds to drain."""
POWERING_OFF = "powering off"
QUICK_DEATH = 10.0
"""Seconds that a machine must run for its boot to count as successful. A requested stop never counts as a failure."""
MAX_BACK_OFF = 30.0
BOOT_IDLE_SECONDS = 60.0
"""Longest time for which a booting machine runs at idle CPU priority.

Without this limit, the machine would never become ready on a busy host. The limit is far above the usual boot time of
10 to 30 seconds. With a shorter limit, a starting API server could take CPU time from the nodes that serve clients.

An overloaded host does not use idle priority for booting. A starved node would delay its own clients there
(docs/timeouts.md).
"""
BOOT_WEIGHT, BOOT_WEIGHT_SECONDS = 10, 240.0
"""CPU weight of a booting machine that no longer has idle priority, and the longest time for which it applies.

The machine then takes processor time from the host's other programs, but hardly from the machines that serve clients.
"""
HEAL_IDLE_SECONDS = 2.0
"""Time for which a machine stays at idle CPU priority after it is reconnected to the network.

The machine needs 2 s of CPU time to reopen its watches and to let its etcd member catch up. At normal priority, this
work would delay the clients of the other machines (docs/timeouts.md).
"""
WATCH_STARTED = 0.1
"""Seconds between checks of whether cloud-init has started on a booting machine. The checks end once it has started."""
WATCH_CONSOLE = 300.0
"""Seconds between checks of the console log's size."""


class Status(Report):
    model_config = ConfigDict(extra="forbid")

    codes: tuple[str, ...] = Field(default=(), exclude=True)
    """Not saved, because released versions could not read the state. Agents repeat their report every 30 seconds."""


class Order(Enum):
    """An action to perform on a running local machine, such as killing it or shutting it down."""

    NONE = auto()
    KILL = auto()
    WIPE = auto()
    """Kill the machine, and erase its volume before the replacement boots."""
    REPLACE = auto()
    LEAVE = auto()
    """Shut down the machine gracefully, and do not boot a replacement."""


@dataclass(frozen=True)
class Hooks:
    group: Callable[[], MachineGroup]
    booted: Callable[[Incarnation], None]
    reported: Callable[[Incarnation, Status], None]
    """Called when a machine reports a changed status."""
    plugged: Callable[[], None]
    """Called after the machine's network interface is recreated, so that active network faults can be applied again."""
    cut_off: Callable[[], bool]
    """Function that returns whether an injected network fault currently disconnects the machine."""


def back_off(quick_deaths: int) -> float:
    """Return the seconds to wait before the next attempt to boot a machine.

    `quick_deaths` is the number of consecutive failed boots. The waits are 0, 1, 2, 4 and so on, up to 30.
    """
    return 0.0 if quick_deaths <= 1 else min(MAX_BACK_OFF, 2.0 ** (quick_deaths - 2))


def needs_idle_priority(*, cut_off: bool, seconds_since_heal: float, ready: bool, age: float, crowded: bool) -> bool:
    """Return whether a machine should run at idle CPU priority, so that it does not slow down the other local machines.

    A machine gets idle priority in three cases:
    - It is disconnected (`cut_off`). Its API server then reopens watches in a loop, because etcd has no leader.
    - It was just reconnected (`seconds_since_heal`) and is catching up.
    - It started recently (`age`, in seconds) and is not `ready`, unless the host is overloaded (`crowded`).
    """
    return cut_off or seconds_since_heal < HEAL_IDLE_SECONDS or (not ready and age < BOOT_IDLE_SECONDS and not crowded)


def cpu_weight(*, cut_off: bool, was_ready: bool, age: float, crowded: bool) -> int:
    """Return the CPU weight of a machine without idle priority. `was_ready` is whether its boot has ever finished."""
    if cut_off:
        return 1
    return cgroups.DEFAULT if was_ready or age >= BOOT_WEIGHT_SECONDS or crowded else BOOT_WEIGHT


class Keeper(threading.Thread):
    """Thread that keeps one local machine running. It boots a replacement whenever the machine stops."""

    def __init__(
        self,
        place: MachineLocation,
        volume: Path | None,
        last: Incarnation | None,
        hooks: Hooks,
        *,
        rolling: bool = False,
    ) -> None:
        super().__init__(name=f"keeper {place.label}", daemon=True)
        self.place = place
        self.rolling = rolling
        """Whether the local cloud itself replaces this machine when its configuration is outdated.

        This is true for machines without a kube-ha agent, such as workers. Such machines also shut down gracefully when
        they are removed from the stack.
        """
        self.volume = volume
        self.incarnation = last
        self.status: Status | None = None
        self.phase, self.message = "waiting", ""
        self.started = False
        """Whether the current machine has started cloud-init."""
        self._starvation, self._is_idle = starvation.Starvation(), False
        self._was_ready = self._was_cut_off = False
        self._priority_lock = threading.Lock()
        self._healed_at = -math.inf
        self._hooks = hooks
        self._order = Order.NONE
        self._stopping = False
        self.quick_deaths = 0
        """Number of consecutive failed boots. A boot also counts as failed if the machine stops unexpectedly within 10
        s.
        """
        self._wake = os.eventfd(0, os.EFD_NONBLOCK | os.EFD_CLOEXEC)

    @property
    def running(self) -> Incarnation | None:
        incarnation = self.incarnation
        return incarnation if incarnation and incarnation.init.alive() else None

    def order(self, order: Order) -> None:
        self._order = order
        os.eventfd_write(self._wake, 1)

    def report(self, status: Status) -> None:
        if status != self.status and self.incarnation:
            self.status = status
            if status.ready:
                self.update_cpu_priority()
            self._hooks.reported(self.incarnation, status)

    def update_cpu_priority(self) -> None:
        # The lock prevents an outdated priority from overwriting a newer one.
        with self._priority_lock:
            age = time.time() - self.incarnation.booted if self.incarnation else 0.0
            ready = self.status is not None and self.status.ready
            crowded = processors.is_overloaded(len(cgroups.names()))
            cut_off = self._hooks.cut_off()
            if self._was_cut_off and not cut_off:
                # The cloud removes a cut from its state before it reconnects the machine and calls `heal`.
                self._healed_at = time.monotonic()
            self._was_cut_off, healed = cut_off, time.monotonic() - self._healed_at
            only_idle = needs_idle_priority(
                cut_off=cut_off, seconds_since_heal=healed, ready=ready, age=age, crowded=crowded
            )
            # On a saturated host, idle priority would stop the boot, and would lower the weight of all other machines.
            was_idle, self._is_idle = self._is_idle, only_idle and not self._starvation.check()
            cgroups.set_idle_priority(self.place.label, only_idle=self._is_idle)
            self._was_ready = self._was_ready or ready
            if not self._is_idle:
                weight = cpu_weight(cut_off=cut_off, was_ready=self._was_ready, age=age, crowded=crowded)
                cgroups.set_weight(self.place.label, weight)
            if not only_idle:
                self._starvation = starvation.Starvation()
            if cut_off and self._is_idle and not was_idle:
                os.eventfd_write(self._wake, 1)

    def heal(self) -> None:
        """Record that the machine was reconnected to the network, and wake this thread to update its CPU priority."""
        self._healed_at = time.monotonic()
        os.eventfd_write(self._wake, 1)

    def stop(self) -> None:
        """Stop the machine permanently and delete its files, except its volume."""
        self._stopping = True
        os.eventfd_write(self._wake, 1)
        self.join()
        self.place.disk.remove()

    def run(self) -> None:
        while not self._stopping:
            try:
                incarnation = self._adopt() or self._boot()
                self._watch(incarnation)
                self._clean_up(incarnation)
                if self._order is Order.WIPE and self.volume:
                    volumes.wipe(self.volume)
                self._stopping = self._stopping or self._order is Order.LEAVE
                self._record_exit(incarnation)
            except (BootError, CommandError, volumes.VolumeBusyError, OSError) as error:
                self.quick_deaths += 1
                self.message = describe_error(error)
                self._log(f"boot failed: {describe_error(error)}")
            self._back_off()
        with contextlib.suppress(CommandError, volumes.VolumeBusyError):
            self._clean_up(self.incarnation)

    def _adopt(self) -> Incarnation | None:
        incarnation = self.running
        if incarnation and netns.path(self.place.addresses.machine_namespace(self.place.slot.machine)).exists():
            self.phase = "running"
            return incarnation
        self._clean_up(self.incarnation)
        return None

    def _boot(self) -> Incarnation:
        self.status, self.started, self._starvation = None, False, starvation.Starvation()
        self.phase, self.message, self._was_ready = "booting", "", False
        self._order = Order.NONE
        network.plug(self.place.addresses, self.place.slot)
        self._hooks.plugged()
        number = self.incarnation.number + 1 if self.incarnation else 1
        self.incarnation = machines.boot(self.place, self._hooks.group(), number)
        self._hooks.booted(self.incarnation)
        self._log(f"machine started (boot {number}, instance {self.incarnation.id})")
        self.phase = "running"
        return self.incarnation

    def _watch(self, incarnation: Incarnation) -> None:
        power_off_by: float | None = None
        while not incarnation.container.wait(self._poll_timeout(incarnation, power_off_by), self._wake):
            with contextlib.suppress(BlockingIOError):
                os.eventfd_read(self._wake)
            self.place.disk.limit_console()
            self.update_cpu_priority()
            overdue = power_off_by is not None and time.monotonic() > power_off_by
            if overdue or self._stopping or self._order in (Order.KILL, Order.WIPE):
                # Disconnect first, as in a power failure. Otherwise the dying processes would still send packets.
                network.unplug(self.place.addresses, self.place.slot.machine)
                machines.kill(incarnation)
                return
            if self._order in (Order.REPLACE, Order.LEAVE) and power_off_by is None:
                self.phase = POWERING_OFF
                power_off_by = time.monotonic() + POWER_OFF_TIMEOUT
                incarnation.init.send(POWER_OFF_SIGNAL)
            self.started = self.started or self._cloud_init_started(incarnation)

    def _poll_timeout(self, incarnation: Incarnation, power_off_by: float | None) -> float:
        if power_off_by is not None:
            return max(0.0, power_off_by - time.monotonic()) + 0.01
        if not self.started:
            return WATCH_STARTED
        booting = [incarnation.booted + seconds - time.time() for seconds in (BOOT_IDLE_SECONDS, BOOT_WEIGHT_SECONDS)]
        healing = self._healed_at + HEAL_IDLE_SECONDS - time.monotonic()
        starving = starvation.PERIOD_SECONDS / 3 * self._is_idle
        return min((seconds + 0.01 for seconds in (*booting, healing, starving) if seconds > 0), default=WATCH_CONSOLE)

    def _cloud_init_started(self, incarnation: Incarnation) -> bool:
        # The machine has its own /run, which is visible only through one of the machine's processes.
        return Path(f"/proc/{incarnation.init.pid}/root/run/cloud-init").exists()

    def _clean_up(self, incarnation: Incarnation | None) -> None:
        if incarnation and (incarnation.container.alive() or incarnation.init.alive()):
            incarnation.container.send(signal.SIGKILL)
            machines.kill(incarnation)
        network.unplug(self.place.addresses, self.place.slot.machine)
        machines.remove_runtime_files(self.place)
        self.place.disk.discard()
        if self.volume:
            volumes.detach(self.volume)
        cgroups.remove(self.place.label)

    def _record_exit(self, incarnation: Incarnation) -> None:
        was_requested = self._stopping or self._order is not Order.NONE
        self._log(f"machine stopped {'on request' if was_requested else 'unexpectedly'} (boot {incarnation.number})")
        quick = time.time() - incarnation.booted < QUICK_DEATH
        self.quick_deaths = self.quick_deaths + 1 if quick and not was_requested else 0
        self.message = "" if was_requested else f"stopped unexpectedly after {time.time() - incarnation.booted:.0f} s"

    def _log(self, event: str) -> None:
        print(f"{time.strftime('%F %T')} {self.place.label}: {event}", flush=True)

    def _back_off(self) -> None:
        seconds = back_off(self.quick_deaths)
        if seconds and not self._stopping:
            self.phase = "waiting"
            self.message += f"; {self.quick_deaths} failed boots in a row, next attempt in {seconds:.0f} s"
            select.select([self._wake], [], [], seconds)


def sweep(network_name: str, folder: Path) -> None:
    """Remove all machines, volumes and links of a network from the host, even those missing from the saved state."""
    label = f"kha-{network_name}."
    machines.sweep(label)
    deadline = time.monotonic() + 10
    while (remaining := cgroups.names(label)) and time.monotonic() < deadline:
        for name in remaining:
            cgroups.remove(name)
    network.sweep(network_name)
    disks.sweep(folder / "machines")
    volumes.sweep(folder)
    disks.sweep(folder)
