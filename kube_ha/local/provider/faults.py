"""Fault injection for the machines and networks of the local cloud, used by the command line and by drills."""

from kube_ha.local.provider.client import Client
from kube_ha.local.provider.cuts import CutKind
from kube_ha.local.provider.view import MachineView


class NotRunningError(Exception):
    """The machine is not running."""


class Faults:
    """Fault injector for one stack. Network cuts last until `heal` is called."""

    def __init__(self, stack: str = "local", client: Client | None = None) -> None:
        self.stack = stack
        self._client = client or Client()

    def machines(self) -> list[MachineView]:
        return self._client.machines(stack=self.stack)

    def kill(self, machine: str) -> None:
        """Kill a machine to simulate a power failure. Its group boots a replacement immediately."""
        self._client.send_order(self.stack, machine, "kill")

    def power_off(self, machine: str) -> None:
        """Shut down a machine gracefully. Its group boots a replacement."""
        self._client.send_order(self.stack, machine, "power-off")

    def cut(self, target: str, kind: CutKind = CutKind.LINK) -> None:
        self._client.cut(self.stack, target, kind)

    def heal(self) -> list[str]:
        """Undo all network cuts and return their targets."""
        return self._client.heal(self.stack)

    def wipe(self, volume: str) -> None:
        """Erase a volume to simulate a disk replacement. The machine that uses the volume is killed first."""
        self._client.wipe(self.stack, volume)

    def command(self, machine: str, *argv: str) -> list[str]:
        """Return a host command that runs `argv` inside a machine. The command also works during a network cut."""
        init = self._init_pid(machine)
        return ["nsenter", f"--target={init}", "--mount", "--uts", "--ipc", "--net", "--pid", "--", *argv]

    def _init_pid(self, machine: str) -> int:
        views = self.machines()
        for view in views:
            if view.machine == machine and view.init_pid is not None:
                return view.init_pid
        running = ", ".join(view.machine for view in views if view.init_pid is not None)
        raise NotRunningError(f"machine {machine!r} is not running. Running machines: {running or 'none'}")
