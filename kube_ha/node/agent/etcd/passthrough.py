"""The passthrough on this master: written, checked by HAProxy itself, running."""

from pathlib import Path

from kube_ha.node.agent.base.files import write
from kube_ha.node.agent.machine.proxy import ask
from kube_ha.node.agent.step import Context, Step, StepError
from kube_ha.node.balancers import dead_sessions
from kube_ha.node.boot.machine import Machine, Role
from kube_ha.node.etcd import passthrough


class Passthrough(Step):
    """127.0.0.1:2379 leads to whichever members live."""

    name = "passthrough"

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER

    def run(self, context: Context) -> None:
        path = context.paths.root / passthrough.CONFIGURATION.lstrip("/")
        script = dead_sessions.render(passthrough.BACKEND, connecting=0, finishing=0)
        configuration = write(context.paths.root / dead_sessions.SCRIPT.lstrip("/"), script.encode(), mode=0o644)
        configuration |= write(path, passthrough.render(context.machine).encode(), mode=0o644)
        unit = context.services.install(passthrough.UNIT, passthrough.service())
        if not context.services.active(passthrough.UNIT):
            context.services.start(passthrough.UNIT)
            context.log(self.name, f"to {', '.join(peer.name for peer in passthrough.order(context.machine))}")
        elif unit:
            context.services.restart(passthrough.UNIT)
        elif configuration:
            context.services.reload(passthrough.UNIT)

    def tick(self, context: Context) -> str | None:
        # systemd removes its folder when it ends; asking systemd would be a process every two seconds.
        return None if Path(passthrough.SOCKET).exists() else "passthrough to etcd is not running"


def spare(member: str, *, spared: bool) -> None:
    """Ask `member` only when no other is there, beginning now, or ask it again.

    Raises:
        OSError: the passthrough is not running.
        StepError: it refused.
    """
    server = f"{passthrough.BACKEND}/{member}"
    commands = [f"set server {server} state {'drain' if spared else 'ready'}"]
    if spared:
        commands += [f"shutdown sessions server {server}{unasked}" for unasked in ("", dead_sessions.UNASKED)]
    for command in commands:
        if answer := ask(command, passthrough.SOCKET).strip():
            raise StepError(f"passthrough, {command}: {answer}")
