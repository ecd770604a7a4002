"""Backend health logic for proxies without their own checks. It follows HAProxy's rules and does no I/O."""

from collections.abc import Callable, Collection
from typing import Final

from kube_ha.node.balancers.dead_sessions import (
    BACKOFF_SECONDS,
    FINISH_MILLISECONDS,
    MAX_BACKOFF_SECONDS,
    MAX_BUSY_MILLISECONDS,
    RETURN_MILLISECONDS,
    SLOW_ETCD_MILLISECONDS,
)
from kube_ha.node.base.timeouts import FRONT

LATE_CONNECTION_SECONDS: Final = 1.0
"""Time for which the agent keeps closing connections to an unhealthy backend after it first closed them. This catches
connections that were still being established at that moment.
"""


class BackendHealth:
    """Health of one control plane node, based on its `/readyz` and on whether its etcd member has a leader."""

    def __init__(self) -> None:
        self.leaderless = False
        self.is_busy = False
        """Whether the last check timed out, although the node still sends data."""
        self.waits_for_etcd = False
        self._ready: bool | None = None
        self._contrary_results = 0
        self._connects = False

    @property
    def known(self) -> bool:
        return self._ready is not None

    @property
    def up(self) -> bool:
        """Whether the node should receive new connections."""
        return bool(self._ready) and not self.leaderless

    @property
    def alive(self) -> bool:
        """Whether the node can still finish open requests: it accepts connections and its etcd member has a leader."""
        return self._connects and not self.leaderless

    @property
    def extra_seconds(self) -> float:
        """Additional time for which a node that is only slow keeps its connections."""
        return (MAX_BUSY_MILLISECONDS if self.is_busy else SLOW_ETCD_MILLISECONDS * self.waits_for_etcd) / 1000

    @property
    def pause_seconds(self) -> float:
        """Delay before the control plane node's next health check. It is shorter while a change between healthy and
        unhealthy awaits confirmation.
        """
        if self._contrary_results:
            return FRONT.fastinter / 1000
        return (FRONT.inter if self._ready else FRONT.downinter) / 1000

    def record(self, result: bool | None) -> None:
        """Record a health check result: True if ready, False if not ready, or None if connecting failed.

        The first result sets the node's state immediately. Later changes need several consecutive results.
        """
        ready, self._connects = bool(result), result is not None
        if self._ready is None:
            self._ready = ready
        self._contrary_results = 0 if ready is self._ready else self._contrary_results + 1
        if self._contrary_results >= (FRONT.fall if self._ready else FRONT.rise):
            self._ready, self._contrary_results = ready, 0


class DisconnectSchedule:
    """Decides when to close the connections to unhealthy control plane nodes, with back-off for each node.

    It follows the same rules as the HAProxy script in `dead_sessions.py`.
    """

    def __init__(
        self,
        extra_seconds: Callable[[str], float] = lambda name: 0,
        has_clients: Callable[[str], bool] = lambda name: True,
    ) -> None:
        self._extra_seconds, self._has_clients = extra_seconds, has_clients
        self._down: dict[str, float] = {}
        self._last_closed: dict[str, float] = {}
        self._backoff: dict[str, float] = {}

    def due(self, masters: Collection[str], up: Collection[str], now: float, alive: Collection[str] = ()) -> list[str]:
        """Return the names of the unhealthy control plane nodes whose connections must be closed now.

        Nodes in `alive` still accept connections, and get extra time to finish their requests. Nothing is closed if
        `up` is empty, because no node could take over.
        """
        if not up:
            self._down = dict.fromkeys(masters, now + RETURN_MILLISECONDS / 1000)
            return []
        self._down = {name: self._down.get(name, now) for name in masters if name not in up}
        delays = {name: FINISH_MILLISECONDS / 1000 + self._extra_seconds(name) for name in alive}
        due = {name: since + delays.get(name, 0) for name, since in self._down.items()}
        return [name for name, at in due.items() if now >= at and self._should_close(name, now)]

    def _should_close(self, name: str, now: float) -> bool:
        since = now - self._last_closed.get(name, float("-inf"))
        if since <= LATE_CONNECTION_SECONDS:
            return True
        wait = self._backoff.get(name, 0)
        if since < wait:
            return False
        longer = min(2 * wait, MAX_BACKOFF_SECONDS) if self._has_clients(name) else wait
        self._backoff[name] = longer if since < 4 * wait else BACKOFF_SECONDS
        self._last_closed[name] = now
        return True
