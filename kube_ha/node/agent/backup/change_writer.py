"""Writes the events of an etcd watch to the object store as change log segments.

Every member runs a writer, and each writer waits slightly longer than the previous one. After its delay, a writer asks
the others which revision they have uploaded, and uploads the rest. The first writer normally uploads everything. If it
fails or cannot reach the object store, the next writer takes over without any failure detection.
"""

import time
from collections import deque
from contextlib import suppress
from threading import Event
from typing import Final, NamedTuple

from kube_ha.node.agent.base.other_agent import gauge
from kube_ha.node.agent.base.parallel import at_once
from kube_ha.node.agent.base.store_clock import store_time
from kube_ha.node.agent.cloud import ConflictError
from kube_ha.node.agent.etcd.grpc import GrpcError
from kube_ha.node.agent.etcd.watch import Watch
from kube_ha.node.agent.step import Context
from kube_ha.node.etcd.changes import ChangeKeys, Packing, change, life_seconds

SUBJECT: Final = "changes"
UPLOADED: Final = "changes_revision"
"""Gauge with the last revision that a member has uploaded."""

SEGMENT_SECONDS: Final = 4.2
"""Upload delay of the middle member. Every quorum includes this member or an earlier one. The rest of `LAG_SECONDS` is
left for querying the other members and uploading.
"""
SEGMENT_BYTES: Final = 8 * 1024**2
"""Size at which a segment is uploaded early, to limit the memory use of writers and readers. A single revision can
exceed it.
"""
TURN: Final = 0.1
"""Fraction by which the delay and the size limit grow from one member to the next. A slower upload is duplicated."""
ASK_SECONDS: Final = 0.2
CLOCK_SECONDS: Final = 3600.0
"""Interval between comparisons of the local clock with the object store's clock."""


class Heard(NamedTuple):
    """A watch event that may not be uploaded yet."""

    event: bytes
    revision: int
    at: float
    """Time of receipt, on the monotonic clock."""


class Writer:
    def __init__(self, context: Context, watch: Watch) -> None:
        self._context, self._watch = context, watch
        members, own_name = context.machine.etcd.members, context.machine.name
        self._others = [member.address for member in members if member.name != own_name]
        self._patience = 1 + TURN * (sum(member.name < own_name for member in members) - len(members) // 2)
        self._waiting: deque[Heard] = deque()
        self._bytes = 0
        self._compare_clocks()
        self.uploaded_at = float("-inf")

    def write(self, until: Event) -> None:
        """Upload events until `until` is set. Errors from the watch and the object store propagate."""
        while not until.is_set():
            try:
                events = self._watch.events(timeout=min(max(self._left(), 0.01), 1))
            except (GrpcError, OSError):
                # etcd may have lost its disk, so these events could be the only copy.
                self._finish()
                raise
            for event in events:
                self._add(Heard(event, change(event).revision, time.monotonic()))
            if not self._watch.within_revision:
                self._take_turn()
        self._finish()

    def _add(self, heard: Heard) -> None:
        if self._waiting and heard.revision > self._waiting[-1].revision:
            self._take_turn()
        self._waiting.append(heard)
        self._bytes += len(heard.event)

    def _left(self) -> float:
        if not self._waiting:
            return float("inf")
        if self._bytes >= SEGMENT_BYTES * self._patience:
            return 0
        return self._waiting[0].at + SEGMENT_SECONDS * self._patience - time.monotonic()

    def _take_turn(self) -> None:
        if self._left() > 0:
            return
        self._forget(self._uploaded_by_others())
        if self._left() <= 0:
            self._upload()
        self._context.concerns.pop(SUBJECT, None)
        if time.monotonic() - self._compared > CLOCK_SECONDS:
            self._compare_clocks()

    def _finish(self) -> None:
        if self._waiting and not self._watch.within_revision:
            self._upload()

    def _uploaded_by_others(self) -> float:
        return max(at_once(lambda address: gauge(address, UPLOADED, ASK_SECONDS) or 0, self._others), default=0)

    def _forget(self, revision: float) -> None:
        while self._waiting and self._waiting[0].revision <= revision:
            self._bytes -= len(self._waiting.popleft().event)

    def _upload(self) -> None:
        context, packing = self._context, Packing()
        epoch = time.time() + self._clock_offset - time.monotonic()
        for pending in self._waiting:
            packing.add(pending.event, pending.revision, epoch + pending.at)
        segment, content = packing.finish()
        plan = context.machine.snapshots
        # A conflict means that these revisions are already stored, by an earlier attempt or by another writer.
        with suppress(ConflictError):
            context.cloud.put(
                ChangeKeys(context.machine.uid).segment(segment), content, if_absent=True,
                retain_until=segment.time + life_seconds(plan) if plan.locked else None,
            )  # fmt: skip
        context.metrics.set(UPLOADED, segment.last)
        context.metrics.set("changes_timestamp_seconds", segment.time)
        self.uploaded_at = time.monotonic()
        self._forget(segment.last)

    def _compare_clocks(self) -> None:
        self._clock_offset = store_time(self._context) - time.time()
        self._compared = time.monotonic()
