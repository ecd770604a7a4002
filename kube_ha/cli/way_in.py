"""How this desk gets at a stack's API: directly, or by a port of its own that a machine of the stack forwards."""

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
"""Also what keeps a session from being ended as idle."""
MISSES: Final = 2
"""So often in a row a way does not answer before another is taken."""


class Carrier(Protocol):
    """A forwarder of a port, through one machine."""

    via: str
    """The machine."""

    def ended(self) -> str | None:
        """Why it forwards no more; None while it does."""

    def close(self) -> None: ...


class Forwarding(Protocol):
    """A cloud's way to open one. Raises `RefusedError` where there is none."""

    def open(self, port: int, *, avoid: str) -> Carrier:
        """Forward a port of this machine, through another machine than `avoid` if there is one."""


def is_local(engine: Engine) -> bool:
    """Whether the stack is on this machine."""
    return configuration.settings(engine).cloud is Cloud.LOCAL


@contextmanager
def opened(engine: Engine) -> Iterator[str]:
    """A kubeconfig that works from here for as long as the block lasts.

    Raises:
        RefusedError: there is no way in; says what there is instead.
    """
    text = kubeconfig.of(engine)
    local = is_local(engine)
    if not local and (lacking := kubeconfig.missing(text)):
        raise RefusedError(lacking)
    if local or kubeconfig.answers(text):
        yield text
        return
    with Way(text, forwarding(engine, text), preferred_port(engine.cluster)) as way:
        yield way.kubeconfig


@contextmanager
def administrator(engine: Engine) -> Iterator[Kubectl]:
    """kubectl with what administers the stack's cluster, from here. Raises `RefusedError` where there is no way in."""
    with opened(engine) as text, with_text(text) as kubectl:
        yield kubectl


def forwarding(engine: Engine, text: str) -> Forwarding:
    """Of the stack's cloud. Raises `RefusedError`."""
    return commands(engine).forwarding(engine, *kubeconfig.endpoint(text))


def commands(engine: Engine) -> cloud_commands.CloudCommands:
    return cloud_commands.of(configuration.settings(engine).cloud)


def invoke(engine: Engine, text: str) -> bool:
    """Have the cloud run kubectl, and say how to go on, where that is the way in from here; whether it is.

    Raises:
        RefusedError: it is, and does not work.
    """
    return commands(engine).explain_remote_kubectl(engine, text)


def seen(engine: Engine) -> str:
    """The cloud's own view of the control plane nodes, as the start of a sentence; empty if it has none."""
    try:
        return commands(engine).describe_nodes(engine)
    except RefusedError:
        return ""


def preferred_port(stack: str) -> int:
    """The same every time, so that a kubeconfig stays good; another one where somebody else has it."""
    wanted = FIRST_PORT + zlib.crc32(stack.encode()) % PORTS
    for port in (wanted, 0):
        with socket.socket() as probe, suppress(OSError):
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind(("127.0.0.1", port))
            return int(probe.getsockname()[1])
    raise RefusedError("no port of this machine is free")


class Way:
    """A port of this machine that leads to a stack's API, through one machine after another, until it is closed."""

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
            # That machine may be the one that is being replaced.
            self._open()
        self._thread.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._closed.set()
        self._thread.join()
        self._close()

    def _open(self) -> None:
        """Raises `RefusedError` with what stood in the way."""
        carrier = self._forwarding.open(self.port, avoid=self._last)
        self._carrier, self._last = carrier, carrier.via
        end, why = time.monotonic() + OPENING_SECONDS, None
        while why is None and time.monotonic() < end and not self._closed.wait(0.3):
            if kubeconfig.answers(self.kubeconfig):
                self._news(f"open through {carrier.via}")
                return
            why = carrier.ended()
        self._close()
        raise RefusedError(f"cannot connect through {carrier.via}: {why or 'the API does not answer there'}")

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
                self._news(f"{self._last} is gone; trying another way")
                self._close()
            try:
                self._open()
                misses = 0
            except RefusedError as error:
                self._news(str(error))
