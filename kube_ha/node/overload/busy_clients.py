"""The `busy-clients` step: name the clients that overload this API server, and slow down their lists and floods."""

import hashlib
import time
from contextlib import suppress
from typing import Final

from kube_ha.node.base.background import PeriodicStep
from kube_ha.node.base.step import Context
from kube_ha.node.kubernetes.api.kubectl import Kubectl, ReadError, local_kubectl
from kube_ha.node.kubernetes.static_pods import API_SERVER
from kube_ha.node.overload import clients, fairness, restrictions, subjects
from kube_ha.node.overload.clients import Load
from kube_ha.node.overload.processors import Processors

IDLE_ROUNDS: Final = 10
"""Unless the API server saturates the processors, only one in this many rounds looks for queues."""
LIST_ROUNDS: Final = 3
OTHER_ROUNDS: Final = 10
"""Rounds after which other requests than lists count as an overload. They also pile up during an etcd election."""
HOLD_SECONDS: Final = 20.0
"""Time after a client's last concurrent requests for which it stays named and slowed down."""
LISTS: Final = ("list", "watch")
"""A watch takes seats only while it sends its initial list."""
WRITES: Final = ("create", "update", "patch")


class BusyClients(PeriodicStep):
    name = "busy-clients"
    pause_seconds = 1.0

    def __init__(self) -> None:
        super().__init__()
        self._processors = Processors()
        self._rounds = 0
        self._suspects: dict[Load, int] = {}
        self._seen: dict[Load, float] = {}
        self._floods: set[Load] = set()
        self._throttled: set[Load] = set()

    def look(self, context: Context) -> None:
        is_saturated = self._processors.are_saturated_by(context.paths.root, API_SERVER)
        self._rounds += 1
        if not (is_saturated or context.is_flooded or self._seen or self._suspects) and self._rounds % IDLE_ROUNDS != 1:
            return
        now = time.monotonic()
        self._seen = {load: at for load, at in self._seen.items() if now - at < HOLD_SECONDS}
        # Other steps report an API server that does not respond.
        with suppress(ReadError):
            kubectl = local_kubectl(context, 10)
            self._observe(context, kubectl, is_saturated=is_saturated)
            self._throttle(context, kubectl)
        messages = [
            f"{load.user} overloads the API with {load.verb} requests for {load.resource}"
            + ", which kube-ha now slows down" * (load in self._throttled)
            for load in self._seen
        ]
        first = next(iter(self._seen), None)
        context.set_warning(subjects.BUSY_CLIENT, ". ".join(messages[:3]), first and (first.user, first.resource))

    def _observe(self, context: Context, kubectl: Kubectl, *, is_saturated: bool) -> None:
        rows = clients.parse_dump(kubectl.read_text(clients.DUMP, includeRequestDetails="1"))
        seats, now = clients.seats_by_load(rows), time.monotonic()
        self._seen |= {load: now for load in self._seen if len(seats.get(load, ())) > 1}
        is_overloaded = is_saturated or any(map(clients.is_waiting, rows))
        writers = [context.culprits.get(subject) for subject in (subjects.DATA_SIZE, subjects.DATA_FULL)]
        self._floods &= self._seen.keys()
        for load, each in seats.items() if context.is_flooded else ():
            if (load.user, load.resource) in writers and load.verb in WRITES and len(each) >= clients.MANY_REQUESTS:
                self._floods.add(load)
                self._seen[load] = now
        # Beside a known overload, other clients' small requests pile up as its victims.
        candidates = {
            load: each
            for load, each in seats.items()
            if load not in self._seen and (load.verb in LISTS or not self._seen)
        }
        heavy = clients.heavy_loads(candidates) if not context.is_flooded else []
        # The API server's share of the processors varies, so a calmer second does not clear a load that continues.
        self._suspects = {load: rounds for load in heavy if (rounds := self._suspects.get(load, 0) + is_overloaded)}
        for load, rounds in self._suspects.items():
            if rounds >= (LIST_ROUNDS if load.verb in LISTS else OTHER_ROUNDS):
                self._seen[load] = now

    def _throttle(self, context: Context, kubectl: Kubectl) -> None:
        """Slow down only lists and floods, because other slow requests could make a client lose its Lease."""
        seen = self._seen if restrictions.are_enabled(context) else ()
        loads = {load for load in seen if load.verb in LISTS or load in self._floods}
        if new := loads - self._throttled:
            rows = clients.parse_dump(kubectl.read_text(clients.DUMP))
            loads -= {load for load in new if not clients.is_confirmed(load, rows)}
        wanted = [fairness.throttle(_name(context, load), load.user, load.resource, [load.verb]) for load in loads]
        restrictions.reconcile(context, kubectl, [fairness.SCHEMAS], wanted)
        self._throttled = loads


def _name(context: Context, load: Load) -> str:
    return f"kube-ha-busy-{context.machine.name}-{hashlib.sha256(repr(load).encode()).hexdigest()[:8]}"
