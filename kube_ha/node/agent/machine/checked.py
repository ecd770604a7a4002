"""A proxy whose health checks are the agent's: it asks the masters, and has the proxy lead to those that are up."""

import socket
import ssl
import threading
import time
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import cache
from typing import ClassVar, Final

from kube_ha.node.agent.base import sock_diag
from kube_ha.node.agent.base.background import Background
from kube_ha.node.agent.step import Context
from kube_ha.node.balancers.active_checks import Endings, Verdict
from kube_ha.node.boot.machine import Peer
from kube_ha.node.health import API_PORT, FRONT, LEADER_CHECK_MILLISECONDS, LEADER_PORT

SUBJECT: Final = "balancer-checks"
ROUND_SECONDS: Final = 0.05
FIRST_ANSWERS_SECONDS: Final = 2.0
"""How long the first answers are waited for. Without them a restarted agent would lead clients to every master."""
LEADER_PAUSE_SECONDS: Final = LEADER_CHECK_MILLISECONDS / 1000

HANDSHAKE_SECONDS: Final = 0.25
"""One that hangs takes connections and no more. HAProxy's checks have 0.1 s for both; the agent may be slower."""

QUESTION: Final = b"GET /readyz?exclude=etcd HTTP/1.0\r\n\r\n"


class Checked(ABC):
    """Running before the masters that are up."""

    name: ClassVar[str]

    def __init__(self, context: Context, masters: Collection[Peer]) -> None:
        self._context = context
        self._verdicts = {master.name: Verdict() for master in masters}
        self._addresses = {master.name: master.address for master in masters}
        self._endings = Endings()
        self._leads_to: Collection[str] | None = None
        self._lock = threading.Lock()
        self._questions = [
            question
            for master in masters
            for question in (
                Background(context, f"readiness of {master.name}", self._asker(master), 0),
                Background(context, f"leader of {master.name}", self._agents_asker(master), LEADER_PAUSE_SECONDS),
            )
        ]
        self._background = Background(context, SUBJECT, self.once, ROUND_SECONDS)

    def run(self) -> None:
        """Make it so. Raises `StepError`."""
        for question in self._questions:
            question.start()
        until = time.monotonic() + FIRST_ANSWERS_SECONDS
        while time.monotonic() < until and not all(verdict.known for verdict in self._verdicts.values()):
            time.sleep(ROUND_SECONDS)
        with self._lock:
            self._apply(self._start, self._up())
        self._background.start()

    def up(self) -> Collection[str]:
        """The masters that get connections. Raises `OSError` where the proxy does not answer."""
        self._ping()
        up = self._up()
        self._measure(up)
        return up

    def once(self) -> None:
        """One look at the verdicts: the proxy leads elsewhere, and connections to masters that are down end."""
        up = self._up()
        # In this order: whose connection has ended comes anew at once, and would meet the same master again.
        with self._lock:
            if up != self._leads_to:
                self._apply(self._lead, up)
        alive = [name for name, verdict in self._verdicts.items() if verdict.alive]
        if due := self._endings.due(self._addresses, up, time.monotonic(), alive):
            self._end({self._addresses[name] for name in due})

    @abstractmethod
    def _start(self, up: Collection[str]) -> None:
        """Have its unit installed and running before these masters."""

    @abstractmethod
    def _lead(self, up: Collection[str]) -> None:
        """Send new connections to these masters, or to all where there is none; open connections stay."""

    @abstractmethod
    def _ping(self) -> None:
        """Raises `OSError` where it does not answer."""

    def _up(self) -> Collection[str]:
        return [name for name, verdict in self._verdicts.items() if verdict.up]

    def _measure(self, up: Collection[str]) -> None:
        """Say of each master whether it gets connections, and how many it has."""
        for name in self._addresses:
            self._context.metrics.set("balancer_server_up", name in up, {"server": name})
        with suppress(OSError):  # Not every kernel says.
            connections = Counter(one.peer for one in sock_diag.established(API_PORT))
            for name, address in self._addresses.items():
                self._context.metrics.set("balancer_connections", connections[address], {"server": name})

    def _apply(self, change: Callable[[Collection[str]], None], up: Collection[str]) -> None:
        try:
            change(up)
        except Exception:
            self._leads_to = None
            raise
        self._leads_to = up
        self._context.log.changed(SUBJECT, f"{self.name} leads to {', '.join(up) or 'all nodes: none is ready'}")

    def _end(self, addresses: Collection[str]) -> None:
        if sock_diag.end(lambda: [one for one in sock_diag.established(API_PORT) if one.peer in addresses]) is None:
            words = "this kernel ends no connections: those to a silent node last until their clients give up"
            self._context.log.changed("balancer-endings", words)

    def _asker(self, master: Peer) -> Callable[[], None]:
        verdict = self._verdicts[master.name]

        def ask() -> None:
            verdict.hear(ready(master.address))
            time.sleep(verdict.pause_seconds)

        return ask

    def _agents_asker(self, master: Peer) -> Callable[[], None]:
        verdict = self._verdicts[master.name]

        def ask() -> None:
            # If no agent answers, nothing changes.
            with (
                suppress(OSError),
                socket.create_connection((master.address, LEADER_PORT), LEADER_PAUSE_SECONDS) as connection,
            ):
                verdict.leaderless = connection.recv(16).startswith(b"down")

        return ask


def ready(address: str) -> bool | None:
    """Whether an API server says so; None where it takes no connection. Its certificate is for clients to verify."""
    until = time.monotonic() + FRONT.timeout_check / 1000
    try:
        plain = socket.create_connection((address, API_PORT), FRONT.timeout_connect / 1000)
    except OSError:
        return None
    try:
        with plain:
            plain.settimeout(HANDSHAKE_SECONDS)
            with trusting().wrap_socket(plain) as connection:
                connection.settimeout(max(until - time.monotonic(), 0.001))
                connection.sendall(QUESTION)
                return connection.recv(64).split()[1:2] == [b"200"]
    except OSError:
        return False


@cache
def trusting() -> ssl.SSLContext:
    """TLS with whatever certificate the other side has."""
    made = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    made.check_hostname, made.verify_mode = False, ssl.CERT_NONE
    return made
