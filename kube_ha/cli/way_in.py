"""Gives the workstation access to a stack's API server, directly or through a tunnel."""

import socket
import threading
import time
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from types import TracebackType
from typing import Final, Protocol, Self

from kube_ha.cli import cloud_commands, configuration, kubeconfig
from kube_ha.cli.engine import Engine
from kube_ha.cli.kubectl import Kubectl, with_text
from kube_ha.cli.refused import RefusedError
from kube_ha.components.registry import Cloud

FIRST_PORT: Final = 16443
PORTS: Final = 1000

OPENING_SECONDS: Final = 30.0
LOOK_SECONDS: Final = 5.0
"""Interval between health checks of a tunnel. The checks also prevent an idle timeout."""
MISSES: Final = 2
"""Number of consecutive failed checks after which the tunnel is reopened."""


class Carrier(Protocol):
    """One port-forwarding session through one machine."""

    via: str
    """ID of the machine that forwards the port."""

    def ended(self) -> str | None:
        """Return the reason why the session ended, or None while it is active."""

    def close(self) -> None: ...


class Forwarding(Protocol):
    """A cloud's port-forwarding service. Raises `RefusedError` if no session can be opened."""

    def open(self, port: int, *, avoid: str) -> Carrier:
        """Forward a local port, preferably through a machine other than `avoid`."""


def is_local(engine: Engine) -> bool:
    return configuration.settings(engine).cloud is Cloud.LOCAL


@contextmanager
def opened(engine: Engine) -> Iterator[str]:
    """Yield a kubeconfig that works from this workstation, opening a tunnel if needed.

    Raises:
        RefusedError: The API is unreachable, or kubectl's credential plugin is missing.
    """
    text = kubeconfig.of(engine)
    local = is_local(engine)
    if not local and (hint := kubeconfig.missing(text)):
        raise RefusedError(hint)
    if local or kubeconfig.answers(text):
        yield text
        return
    with Way(text, forwarding(engine, text), preferred_port(engine.cluster)) as tunnel:
        yield tunnel.kubeconfig


@contextmanager
def administrator(engine: Engine) -> Iterator[Kubectl]:
    """Yield a kubectl with administrator access. Raise `RefusedError` if the API is unreachable."""
    with opened(engine) as text, with_text(text) as kubectl:
        yield kubectl


def forwarding(engine: Engine, text: str) -> Forwarding:
    return commands(engine).forwarding(engine, *kubeconfig.endpoint(text))


def commands(engine: Engine) -> cloud_commands.CloudCommands:
    return cloud_commands.of(configuration.settings(engine).cloud)


def invoke(engine: Engine, text: str) -> bool:
    """Test and explain kubectl through the cloud if that is the only API access. Return whether it is.

    Raises:
        RefusedError: The cloud could not run kubectl.
    """
    return commands(engine).explain_remote_kubectl(engine, text)


def seen(engine: Engine) -> str:
    """Return the cloud's view of the control plane nodes as the start of a sentence, or "" if it is unavailable."""
    try:
        return commands(engine).describe_nodes(engine)
    except RefusedError:
        return ""


def preferred_port(stack: str) -> int:
    """Return a stable local port for the stack, so that its kubeconfig stays valid. If that port is in use, return any
    free port.
    """
    preferred = FIRST_PORT + zlib.crc32(stack.encode()) % PORTS
    for port in (preferred, 0):
        with socket.socket() as probe, suppress(OSError):
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind(("127.0.0.1", port))
            return int(probe.getsockname()[1])
    raise RefusedError("cannot open a tunnel: no local port is free")


class Way:
    """A tunnel from a local port to the API server. If its session fails, it reconnects through another machine."""

    def __init__(
        self, text: str, forwarding: Forwarding, port: int, news: Callable[[str], None] = lambda _: None
    ) -> None:
        self.port, self.kubeconfig = port, kubeconfig.through(text, port)
        self._forwarding, self._news = forwarding, news
        self._closed = threading.Event()
        self._carrier: Carrier | None = None
        self._last = ""
        self._thread = threading.Thread(target=self._keep, daemon=True)

    def __enter__(self) -> Self:
        try:
            self._open()
        except RefusedError:
            if not self._last:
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
        """Open a session and wait until the API responds through it. Raise `RefusedError` on failure."""
        session = self._forwarding.open(self.port, avoid=self._last)
        self._carrier, self._last = session, session.via
        deadline, reason = time.monotonic() + OPENING_SECONDS, None
        while reason is None and time.monotonic() < deadline and not self._closed.wait(0.3):
            if kubeconfig.answers(self.kubeconfig):
                self._news(f"connected through {session.via}")
                return
            reason = session.ended()
        self._close()
        raise RefusedError(f"cannot connect through {session.via}: {reason or 'the API server does not respond'}")

    def _close(self) -> None:
        if self._carrier:
            self._carrier.close()
        self._carrier = None

    def _keep(self) -> None:
        misses = 0
        while not self._closed.wait(LOOK_SECONDS):
            misses = 0 if kubeconfig.answers(self.kubeconfig) else misses + 1
            if self._carrier and self._carrier.ended() is None and misses < MISSES:
                continue
            if self._carrier:
                self._news(f"lost the connection through {self._last}; reconnecting")
                self._close()
            try:
                self._open()
                misses = 0
            except RefusedError as error:
                self._news(str(error))
