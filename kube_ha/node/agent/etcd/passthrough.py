"""Configures and runs the local etcd proxy (HAProxy) on a control plane node."""

from pathlib import Path

from kube_ha.node.agent.base.files import write
from kube_ha.node.agent.machine.proxy import ask
from kube_ha.node.agent.step import Context, Step, StepError
from kube_ha.node.balancers import dead_sessions
from kube_ha.node.boot.machine import Machine, Role
from kube_ha.node.etcd import passthrough


class Passthrough(Step):
    """The step that forwards 127.0.0.1:2379 to the healthy etcd members."""

    name = "passthrough"

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER

    def run(self, context: Context) -> None:
        path = context.paths.root / passthrough.CONFIGURATION.lstrip("/")
        script = dead_sessions.render(passthrough.BACKEND, connecting=0, finishing=0)
        config_changed = write(context.paths.root / dead_sessions.SCRIPT.lstrip("/"), script.encode(), mode=0o644)
        config_changed |= write(path, passthrough.render(context.machine).encode(), mode=0o644)
        unit_changed = context.services.install(passthrough.UNIT, passthrough.service())
        if not context.services.active(passthrough.UNIT):
            context.services.start(passthrough.UNIT)
            context.log(
                self.name,
                "started the local etcd proxy to"
                f" {', '.join(peer.name for peer in passthrough.order(context.machine))}",
            )
        elif unit_changed:
            context.services.restart(passthrough.UNIT)
        elif config_changed:
            context.services.reload(passthrough.UNIT)

    def tick(self, context: Context) -> str | None:
        # systemd removes the socket's directory when the unit stops. This check avoids running systemctl on every tick.
        return None if Path(passthrough.SOCKET).exists() else "the local etcd proxy is not running"


def spare(member: str, *, spared: bool) -> None:
    """Drain `member` in the proxy and close its connections, or re-enable it if `spared` is False.

    The proxy uses a drained member only if no other member is available.

    Raises:
        OSError: The proxy is not running.
        StepError: The proxy rejected a command.
    """
    server = f"{passthrough.BACKEND}/{member}"
    commands = [f"set server {server} state {'drain' if spared else 'ready'}"]
    if spared:
        commands += [f"shutdown sessions server {server}{suffix}" for suffix in ("", dead_sessions.UNASKED)]
    for command in commands:
        if response := ask(command, passthrough.SOCKET).strip():
            raise StepError(f"the local etcd proxy rejected `{command}`: {response}")
