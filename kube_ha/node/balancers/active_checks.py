"""Which masters are up, where a balancer's own program asks none of them: as HAProxy decides it. Pure."""

from collections.abc import Collection
from typing import Final

from kube_ha.node.balancers.dead_sessions import (
    FINISH_MILLISECONDS,
    MOST_PATIENCE_SECONDS,
    PATIENCE_SECONDS,
    RETURN_MILLISECONDS,
)
from kube_ha.node.health import FRONT

STILL_SECONDS: Final = 1.0
"""For so long after connections were ended those end as well that came meanwhile."""


class Verdict:
    """On one master, by the answers to `/readyz` and by what its agent says of etcd's leader."""

    def __init__(self) -> None:
        self.leaderless = False
        self._ready: bool | None = None
        self._against = 0
        self._connects = False

    @property
    def known(self) -> bool:
        """Whether it was asked at all."""
        return self._ready is not None

    @property
    def up(self) -> bool:
        """Whether it gets connections."""
        return bool(self._ready) and not self.leaderless

    @property
    def alive(self) -> bool:
        """Whether it may still answer the requests that it has."""
        return self._connects and not self.leaderless

    @property
    def pause_seconds(self) -> float:
        """Until it is asked again: sooner while an answer stands against the verdict."""
        if self._against:
            return FRONT.fastinter / 1000
        return (FRONT.inter if self._ready else FRONT.downinter) / 1000

    def hear(self, answer: bool | None) -> None:
        """Take an answer, or None where it took no connection; the first one counts at once."""
        ready, self._connects = bool(answer), answer is not None
        if self._ready is None:
            self._ready = ready
        self._against = 0 if ready is self._ready else self._against + 1
        if self._against >= (FRONT.fall if self._ready else FRONT.rise):
            self._ready, self._against = ready, 0


class Endings:
    """When the connections to masters that are down end, as `dead_sessions` says and for its reasons."""

    def __init__(self) -> None:
        self._down: dict[str, float] = {}
        self._ended: dict[str, float] = {}
        self._patience: dict[str, float] = {}

    def due(self, masters: Collection[str], up: Collection[str], now: float, alive: Collection[str] = ()) -> list[str]:
        """Those whose connections end now, later if they are `alive`. None where no other could take them over."""
        if not up:
            self._down = dict.fromkeys(masters, now + RETURN_MILLISECONDS / 1000)
            return []
        self._down = {name: self._down.get(name, now) for name in masters if name not in up}
        due = {name: since + FINISH_MILLISECONDS / 1000 * (name in alive) for name, since in self._down.items()}
        return [name for name, at in due.items() if now >= at and self._ends(name, now)]

    def _ends(self, name: str, now: float) -> bool:
        since = now - self._ended.get(name, float("-inf"))
        if since <= STILL_SECONDS:
            return True
        wait = self._patience.get(name, 0)
        if since < wait:
            return False
        self._patience[name] = min(2 * wait, MOST_PATIENCE_SECONDS) if since < 4 * wait else PATIENCE_SECONDS
        self._ended[name] = now
        return True
