"""Base class for proxies that rely on the agent to run health checks and update their backends."""

import socket
import threading
import time
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import ClassVar, Final

from kube_ha.node.balancers.active_checks import BackendHealth, DisconnectSchedule
from kube_ha.node.balancers.activity import is_sending, unverified_tls_context
from kube_ha.node.base import sock_diag
from kube_ha.node.base.background import Background
from kube_ha.node.base.machine import Peer
from kube_ha.node.base.step import Context
from kube_ha.node.base.timeouts import API_PORT, FRONT, LEADER_CHECK_MILLISECONDS, LEADER_PORT
from kube_ha.node.base.waiting import wait_until

SUBJECT: Final = "balancer-checks"
ROUND_SECONDS: Final = 0.05
FIRST_RESULTS_SECONDS: Final = 2.0
"""Time to wait for the first health check results before configuring the proxy. Without results, a restarted agent
would route clients to every control plane node, including unhealthy nodes.
"""
LEADER_PAUSE_SECONDS: Final = LEADER_CHECK_MILLISECONDS / 1000

HANDSHAKE_SECONDS: Final = 0.25
"""TLS handshake timeout of the agent's API server health check. It detects a hung server that still accepts
connections. It is longer than HAProxy's 0.1 s, because the agent is slower than HAProxy.
"""

READINESS_REQUEST: Final = b"GET /readyz?exclude=etcd HTTP/1.0\r\n\r\n"


class AgentCheckedProxy(ABC):
    """Proxy that routes to the control plane nodes that pass the agent's health checks."""

    name: ClassVar[str]

    def __init__(self, context: Context, masters: Collection[Peer]) -> None:
        self._context = context
        self._verdicts = {master.name: BackendHealth() for master in masters}
        self._addresses = {master.name: master.address for master in masters}
        self._endings = DisconnectSchedule(lambda name: self._verdicts[name].extra_seconds, self._has_clients)
        self._leads_to: Collection[str] | None = None
        self._lock = threading.Lock()
        self._checks = [
            check
            for master in masters
            for check in (
                Background(context, f"readiness of {master.name}", self._readiness_check(master), 0),
                Background(context, f"leader of {master.name}", self._leader_check(master), LEADER_PAUSE_SECONDS),
            )
        ]
        self._background = Background(context, SUBJECT, self.once, ROUND_SECONDS)

    def run(self) -> None:
        for check in self._checks:
            check.start()
        wait_until(lambda: all(one.known for one in self._verdicts.values()), FIRST_RESULTS_SECONDS, ROUND_SECONDS)
        with self._lock:
            self._apply(self._start, self._up())
        self._background.start()

    def up(self) -> Collection[str]:
        """Return the control plane nodes that receive connections. Raise `OSError` if the proxy does not respond."""
        self._ping()
        up = self._up()
        self._export_metrics(up)
        return up

    def once(self) -> None:
        """Update the proxy's backends from the latest health checks, and close connections to unhealthy nodes."""
        up = self._up()
        # Update the backends first. A disconnected client reconnects immediately and could reach the same node again.
        with self._lock:
            if up != self._leads_to:
                self._apply(self._lead, up)
        alive = [name for name, verdict in self._verdicts.items() if verdict.alive]
        if due := self._endings.due(self._addresses, up, time.monotonic(), alive):
            self._close_connections({self._addresses[name] for name in due})

    @abstractmethod
    def _start(self, up: Collection[str]) -> None:
        """Install and start the proxy's systemd unit, with the control plane nodes named in `up` as backends."""

    @abstractmethod
    def _lead(self, up: Collection[str]) -> None:
        """Route new connections to the control plane nodes named in `up`, or to all nodes if `up` is empty.

        Open connections are kept.
        """

    @abstractmethod
    def _ping(self) -> None:
        """Raise `OSError` if the proxy does not respond."""

    def _up(self) -> Collection[str]:
        return [name for name, verdict in self._verdicts.items() if verdict.up]

    def _export_metrics(self, up: Collection[str]) -> None:
        for name in self._addresses:
            self._context.metrics.set("balancer_server_up", name in up, {"server": name})
        with suppress(OSError):  # Not every kernel supports sock_diag.
            connections = Counter(tcp_socket.peer for tcp_socket in sock_diag.established(API_PORT))
            for name, address in self._addresses.items():
                self._context.metrics.set("balancer_connections", connections[address], {"server": name})

    def _apply(self, change: Callable[[Collection[str]], None], up: Collection[str]) -> None:
        try:
            change(up)
        except Exception:
            self._leads_to = None
            raise
        self._leads_to = up
        self._context.log.changed(
            SUBJECT,
            f"{self.name} now sends API traffic to"
            f" {', '.join(up) or 'all control plane nodes as a fallback, because none is ready'}",
        )

    def _has_clients(self, name: str) -> bool:
        with suppress(OSError):  # Not every kernel supports sock_diag.
            return any(tcp_socket.peer == self._addresses[name] for tcp_socket in sock_diag.established(API_PORT))
        return False

    def _close_connections(self, addresses: Collection[str]) -> None:
        if (
            sock_diag.destroy_all(
                lambda: [tcp_socket for tcp_socket in sock_diag.established(API_PORT) if tcp_socket.peer in addresses]
            )
            is None
        ):
            message = (
                "this kernel does not let the agent close the proxy's connections, so connections to an"
                " unreachable node stay open until clients time out"
            )
            self._context.log.changed("balancer-endings", message)

    def _readiness_check(self, master: Peer) -> Callable[[], None]:
        verdict = self._verdicts[master.name]

        def probe() -> None:
            started, was_up = time.monotonic(), verdict.up
            response = readiness_response(master.address)
            verdict.record(_is_ok(response))
            # A stopping server also sends data, but fails its check at once.
            is_late = response == b"" and not verdict.up and time.monotonic() - started >= HANDSHAKE_SECONDS
            # The node counts as busy until the answer is known, which can take longer than its time to finish.
            verdict.is_busy = is_late and (verdict.is_busy or was_up)
            verdict.is_busy = is_late and is_sending(master.address, API_PORT)
            verdict.waits_for_etcd = bool(
                response and b"[-]etcd-readiness" in response and b"[-]shutdown" not in response
            )
            time.sleep(verdict.pause_seconds)

        return probe

    def _leader_check(self, master: Peer) -> Callable[[], None]:
        verdict = self._verdicts[master.name]

        def probe() -> None:
            # If the node's agent does not respond, the previous result is kept.
            with (
                suppress(OSError),
                socket.create_connection((master.address, LEADER_PORT), LEADER_PAUSE_SECONDS) as connection,
            ):
                verdict.leaderless = connection.recv(16).startswith(b"down")

        return probe


def ready(address: str) -> bool | None:
    """Return whether the API server at `address` is ready, or None if connecting fails."""
    return _is_ok(readiness_response(address))


def _is_ok(response: bytes | None) -> bool | None:
    return None if response is None else response.split()[1:2] == [b"200"]


def readiness_response(address: str) -> bytes | None:
    """Return the response to a health check. It is empty after a timeout, and None if connecting fails.

    This health check does not verify the server's certificate. API clients verify it themselves.
    """
    deadline = time.monotonic() + FRONT.timeout_check / 1000
    try:
        plain = socket.create_connection((address, API_PORT), FRONT.timeout_connect / 1000)
    except OSError:
        return None
    try:
        with plain:
            plain.settimeout(HANDSHAKE_SECONDS)
            with unverified_tls_context().wrap_socket(plain) as connection:
                connection.settimeout(max(deadline - time.monotonic(), 0.001))
                connection.sendall(READINESS_REQUEST)
                response = connection.recv(4096)
                with suppress(OSError):
                    while not _is_ok(response) and time.monotonic() < deadline and (more := connection.recv(4096)):
                        response += more
                return response
    except OSError:
        return b""
