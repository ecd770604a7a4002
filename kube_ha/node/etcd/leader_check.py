"""The `leader-check` step: take a control plane node out of the load balancer if its etcd member has no leader.

The API server's `/readyz` detects this too, but needs three checks that each wait a second for etcd. HAProxy applies an
`agent-check` result immediately: `down` closes the node's connections, `up` defers to `/readyz`, and no response
changes nothing. The result of the user's health check script (`healing/probe.py`) is reported in the same way.
"""

import socket
import threading
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum, auto
from http.client import HTTPConnection, HTTPException
from typing import Final

from kube_ha.node.base.background import Background
from kube_ha.node.base.limited_server import accept
from kube_ha.node.base.machine import Machine, Role
from kube_ha.node.base.step import Context, Step
from kube_ha.node.base.timeouts import LEADER_PORT
from kube_ha.node.etcd import local_proxy
from kube_ha.node.etcd.etcd import METRICS_PORT
from kube_ha.node.etcd.health import Level

PATH: Final = Level.SERVING.value
"""URL path of etcd's health check. The check fails immediately if the member has no leader. The request hangs if the
member wrongly considers itself the leader.
"""
TIMEOUT_SECONDS: Final = 0.25
ROUND_SECONDS: Final = 0.15

LEADERLESS_SECONDS: Final = 0.75
"""Time that an etcd member may have no leader before the load balancer skips its node. Querying the other members can
add 0.25 s. A normal election does not trigger this: it ends 0.4 to 0.8 s after the last heartbeat.
"""

STALE_SECONDS: Final = 1.0
"""Time for which an etcd member's "no leader" response stays valid. After this time, the load balancer can use the node
again. This is safe, because the local etcd proxy avoids a member that stops responding.
"""


class LeaderStatus(Enum):
    LED = auto()
    NO_LEADER = auto()
    NONE = auto()


@dataclass
class LeaderHistory:
    """Recent results of the check whether one etcd member has a leader. Times are in monotonic seconds."""

    led_at: float | None = None
    heard_at: float = 0.0
    last: LeaderStatus = LeaderStatus.NONE

    def record(self, answer: LeaderStatus, now: float) -> None:
        if answer is LeaderStatus.NONE:
            return
        self.last, self.heard_at = answer, now
        if answer is LeaderStatus.LED:
            self.led_at = now

    def leaderless(self, now: float) -> bool:
        """Return whether the etcd member has been without a leader for longer than a normal election takes."""
        return (
            self.last is LeaderStatus.NO_LEADER
            and now - self.heard_at < STALE_SECONDS
            and self.led_at is not None
            and now - self.led_at >= LEADERLESS_SECONDS
        )


class LeaderCheck(Step):
    """Agent step that takes this node out of the load balancer while its etcd member has no leader. If etcd is
    external, the step checks the member that this node uses by default.
    """

    name = "leader-check"

    def __init__(self) -> None:
        self._background: Background | None = None

    def applies(self, machine: Machine) -> bool:
        return machine.role is Role.MASTER and machine.kubernetes.masters > 1

    def run(self, context: Context) -> None:
        if self._background is None:
            machine = context.machine
            member, *others = [MemberCheck(peer.address) for peer in local_proxy.preferred_members(machine)]
            watch = Watch(context, member, others)
            listen(watch, socket.create_server((machine.address, LEADER_PORT)))
            self._background = Background(context, self.name, watch.once, ROUND_SECONDS)
        self._background.start()


class MemberCheck:
    def __init__(self, address: str, port: int = METRICS_PORT) -> None:
        self._connection = HTTPConnection(address, port, timeout=TIMEOUT_SECONDS)

    def ask(self) -> LeaderStatus:
        """Query the etcd member and return whether it has a leader, or `NONE` if that is unknown. Never raises."""
        try:
            self._connection.request("GET", PATH)
            response = self._connection.getresponse()
            content = response.read()
        except (OSError, HTTPException):
            self._connection.close()
            return LeaderStatus.NONE
        if response.status == 200:
            return LeaderStatus.LED
        return LeaderStatus.NO_LEADER if b"NO LEADER" in content else LeaderStatus.NONE


class Watch:
    """Monitor that marks this node as down for load balancers while its etcd member has no leader.

    The node stays up if another member also has no leader. An election is then in progress, and other nodes cannot
    serve either.
    """

    def __init__(self, context: Context, member: MemberCheck, others: Sequence[MemberCheck]) -> None:
        self._context = context
        self._member = member
        self._others = others
        self._knowledge = LeaderHistory()
        self._marked_down = False

    def once(self) -> None:
        self._poll()
        if self._leaderless() and not self._marked_down:
            if self._is_election():
                return
            self._poll()
        if (leaderless := self._leaderless()) != self._marked_down:
            message = "this node's etcd member has no leader, so load balancers skip this node"
            self._context.log(
                LeaderCheck.name,
                message
                if leaderless
                else "load balancers can use this node again, because its etcd member stopped reporting a missing"
                " leader",
            )
        self._marked_down = leaderless

    def state(self) -> bytes:
        """Return the response for load balancers, in HAProxy's agent-check protocol."""
        return b"down\n" if self._context.probe_failure or (self._marked_down and self._leaderless()) else b"up\n"

    def _poll(self) -> None:
        self._knowledge.record(self._member.ask(), time.monotonic())

    def _leaderless(self) -> bool:
        return self._knowledge.leaderless(time.monotonic())

    def _is_election(self) -> bool:
        with ThreadPoolExecutor(max_workers=max(len(self._others), 1)) as pool:
            return LeaderStatus.NO_LEADER in pool.map(lambda other: other.ask(), self._others)


def listen(watch: Watch, server: socket.socket) -> None:
    threading.Thread(target=_serve_checks, args=(watch, server), name="leader-check listener", daemon=True).start()


def _serve_checks(watch: Watch, server: socket.socket) -> None:
    while server.fileno() >= 0:
        # The load balancer may have closed the connection, or this process may lack descriptors for a moment.
        with suppress(OSError), accept(server)[0] as connection:
            connection.sendall(watch.state())
