"""A balancer: HAProxy, Nginx or Envoy in front of the masters, and the virtual address while this balancer has it."""

import time
from collections.abc import Collection
from typing import Final, Protocol

from kube_ha.node.agent.base.files import write
from kube_ha.node.agent.machine.envoy import Envoy
from kube_ha.node.agent.machine.nginx import Nginx
from kube_ha.node.agent.machine.proxy import ask, install, start
from kube_ha.node.agent.step import Context, NotYetError, Step
from kube_ha.node.balancers import dead_sessions, haproxy, keepalived
from kube_ha.node.boot.machine import Machine, Proxy, Role

LISTENING_SECONDS: Final = 2.0
"""How long a Keepalived that was just started is waited for within one round of the agent."""

POLL_SECONDS: Final = 0.05


class Front(Protocol):
    """The program that balances."""

    def run(self) -> None:
        """Have it run with what is written now."""

    def up(self) -> Collection[str]:
        """The masters that get connections. Raises `OSError` where it does not answer."""


class Haproxy:
    """Asks masters itself whether they are ready."""

    def __init__(self, context: Context) -> None:
        self._context = context

    def run(self) -> None:
        """See `Front`."""
        context = self._context
        script = context.paths.root / dead_sessions.SCRIPT.lstrip("/")
        changed = write(script, dead_sessions.render(haproxy.BACKEND).encode(), mode=0o644)
        configuration = haproxy.render(context.machine)
        changed |= install(context, haproxy.CONFIGURATION, configuration, ("haproxy", "-c", "-q", "-f"))
        restart = context.services.install(haproxy.UNIT, keepalived.balancer_service())
        start(context, haproxy.UNIT, changed=changed, restart=restart)

    def up(self) -> Collection[str]:
        """See `Front`."""
        return haproxy.up_servers(ask("show stat"))


def front(context: Context) -> Front:
    """The one that the machine's document names."""
    balancing = context.machine.balancing
    if balancing and balancing.proxy is Proxy.NGINX:
        return Nginx(context, balancing.masters)
    if balancing and balancing.proxy is Proxy.ENVOY:
        return Envoy(context, balancing.masters)
    return Haproxy(context)


class Balancer(Step):
    """Ready when at least one master is, and the other balancer can give the address to this one."""

    name = "balancer"

    def __init__(self) -> None:
        self._front: Front | None = None
        self._sockets: frozenset[str] = frozenset()
        self._listening_since = 0.0

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.BALANCER

    def run(self, context: Context) -> None:
        services, machine = context.services, context.machine
        self._before(context).run()
        changed = install(context, keepalived.CONFIGURATION, keepalived.render(machine), ("keepalived", "-t", "-f"))
        restart = services.install(keepalived.UNIT, keepalived.service(machine))
        start(context, keepalived.UNIT, changed=changed, restart=restart)
        # Within this round: until this balancer is ready, the other one must not leave.
        until = time.monotonic() + LISTENING_SECONDS
        while not self._stands_by(context) and time.monotonic() < until:
            time.sleep(POLL_SECONDS)
        if (reason := self.tick(context)) is not None:
            raise NotYetError(reason)

    def tick(self, context: Context) -> str | None:
        stands_by = self._stands_by(context)
        context.metrics.set(keepalived.STANDS_BY, stands_by)
        try:
            up = self._before(context).up()
        except OSError as error:
            return f"balancer does not answer: {error}"
        context.metrics.set("balancer_masters_up", len(up))
        write(context.paths.root / keepalived.REACHES_NONE.lstrip("/"), b"0\n" if up else b"1\n", mode=0o644)
        if not up:
            return "no control plane node is ready"
        return None if stands_by else "Keepalived does not run, or not for long enough to be given the address"

    def leave(self, context: Context) -> None:
        # As systemd does it: the address leaves while this balancer still serves.
        context.services.stop(keepalived.UNIT)
        context.services.stop(haproxy.UNIT)

    def _before(self, context: Context) -> Front:
        """The load balancer in front of the control plane nodes."""
        self._front = self._front or front(context)
        return self._front

    def _stands_by(self, context: Context) -> bool:
        """Whether Keepalived has listened for so long that it has heard the other balancer, or has the address."""
        now, found = time.monotonic(), keepalived.listening((context.paths.root / keepalived.RAW_SOCKETS).read_text())
        if found != self._sockets:
            self._sockets, self._listening_since = found, now
        return bool(found) and now - self._listening_since >= keepalived.TAKEOVER_SECONDS
