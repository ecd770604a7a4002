"""A tunnel from a local port to a private API server."""

import socket
import threading
import time
import zlib
from collections.abc import Callable
from contextlib import suppress
from types import TracebackType
from typing import Final, Protocol, Self

from kube_ha.operations.access import kubeconfig
from kube_ha.operations.base.refused import RefusedError

FIRST_PORT: Final = 16443
PORTS: Final = 1000
OPENING_SECONDS: Final = 30.0
CHECK_INTERVAL_SECONDS: Final = 5.0
"""Interval between health checks of a tunnel. The checks also prevent an idle timeout."""
MAX_MISSES: Final = 2


class ForwardingSession(Protocol):
    """A session that forwards a local port to the API server through one of the cluster's machines."""

    via: str
    """ID of the machine that forwards the port."""

    def ended(self) -> str | None:
        """Return the reason why the session ended, or None while it is active."""

    def close(self) -> None: ...


class Forwarding(Protocol):
    """A cloud's port-forwarding service. Raises `RefusedError` if no session can be opened."""

    def open(self, port: int, *, avoid: str) -> ForwardingSession:
        """Start forwarding the local `port` to the API server.

        `avoid` is a machine ID. That machine is chosen only if no other machine is available.
        """


def preferred_port(stack: str) -> int:
    """Return the local port for a tunnel to the stack's API server.

    A stack always gets the same port, so that its kubeconfig stays valid. If that port is in use, return any free port.
    """
    preferred = FIRST_PORT + zlib.crc32(stack.encode()) % PORTS
    for port in (preferred, 0):
        with socket.socket() as probe, suppress(OSError):
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind(("127.0.0.1", port))
            return int(probe.getsockname()[1])
    raise RefusedError(
        "cannot open a tunnel to the API server, because no TCP port is free on 127.0.0.1. Close some"
        " connections and try again"
    )


class Tunnel:
    """A tunnel from a local port to the API server. If its session fails, it reconnects through another machine."""

    def __init__(
        self, text: str, forwarding: Forwarding, port: int, report: Callable[[str], None] = lambda _: None
    ) -> None:
        self.port, self.kubeconfig = port, kubeconfig.via_local_port(text, port)
        self._forwarding, self._report = forwarding, report
        self._closed = threading.Event()
        self._session: ForwardingSession | None = None
        self._last_machine = ""
        self._thread = threading.Thread(target=self._keep_open, daemon=True)

    def __enter__(self) -> Self:
        try:
            self._open()
        except RefusedError:
            if not self._last_machine:
                raise
            # The first machine may be in the middle of a replacement, so try another.
            self._open()
        self._thread.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._closed.set()
        self._thread.join()
        self._close()

    def _open(self) -> None:
        session = self._forwarding.open(self.port, avoid=self._last_machine)
        self._session, self._last_machine = session, session.via
        deadline, reason = time.monotonic() + OPENING_SECONDS, None
        while reason is None and time.monotonic() < deadline and not self._closed.wait(0.3):
            if kubeconfig.is_api_reachable(self.kubeconfig):
                self._report(f"connected through {session.via}")
                return
            reason = session.ended()
        self._close()
        raise RefusedError(
            f"cannot open a tunnel through machine {session.via}: {reason or 'the API server does not respond'}"
        )

    def _close(self) -> None:
        if self._session:
            self._session.close()
        self._session = None

    def _keep_open(self) -> None:
        misses = 0
        while not self._closed.wait(CHECK_INTERVAL_SECONDS):
            misses = 0 if kubeconfig.is_api_reachable(self.kubeconfig) else misses + 1
            if self._session and self._session.ended() is None and misses < MAX_MISSES:
                continue
            if self._session:
                self._report(f"lost the connection through {self._last_machine}; reconnecting")
                self._close()
            try:
                self._open()
                misses = 0
            except RefusedError as error:
                self._report(str(error))
