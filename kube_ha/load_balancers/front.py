"""A stack's API as a team's own load balancer sees it, for any product. Pure."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

from kube_ha.node.boot.machine import Peer
from kube_ha.node.health import FRONT

IDLE_SECONDS: Final = 3600
"""How long a connection may be silent. kubectl's `exec` and `logs --follow` are, and a watch for about a minute."""

TIMINGS: Final = replace(FRONT, timeout_connect=500)
"""As on the stack's own balancers. Those have 100 ms for a connection, which to HAProxy includes the TLS handshake of a
check: too little where the way is long, or a node is busy."""

READINESS: Final = "/readyz"


@dataclass(frozen=True, kw_only=True)
class Front:
    """The backends, and the address in front of them."""

    stack: str
    address: str | None
    """The load balancer's own; None where only its name is known."""
    port: int
    nodes: Sequence[Peer] = ()
    """Control plane nodes. One that is replaced keeps its address."""
    asks_agents: bool = True
    """Whether it may ask the nodes' agents of etcd's leader, which a cloud's firewall keeps from it."""

    @property
    def note(self) -> str:
        """Of whom a file is."""
        return f"The Kubernetes API of {self.stack}, as `make balancer STACK={self.stack}` wrote it."
