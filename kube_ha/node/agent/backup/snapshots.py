"""The step `snapshots`: one healthy member takes etcd's snapshots, when they are due and when somebody asks.

Members elect by the lock in the object store, and the leader leaves it to the others for a while: it has enough to do.
"""

import shutil
import time
from typing import Final

from kube_ha.node.agent.backup.take_snapshot import (
    PURPOSE,
    before_change,
    lock_of,
    lock_seconds,
    serves,
    store,
    take,
    take_from_disk,
)
from kube_ha.node.agent.base import requests
from kube_ha.node.agent.base.background import Background
from kube_ha.node.agent.etcd.defragmentation import size_at
from kube_ha.node.agent.etcd.folders import Folders
from kube_ha.node.agent.etcd.member import joining
from kube_ha.node.agent.step import Context, Step
from kube_ha.node.boot.machine import Machine
from kube_ha.node.etcd.lock import ClusterLock, LockedError, LockLostError
from kube_ha.node.etcd.membership import Action, Data, decide
from kube_ha.node.etcd.snapshots import Catalogue, Reason, RequestKind, Snapshot, due

ROUND_SECONDS: Final = 10.0
"""How often a member looks whether a snapshot is due or asked for: one small read."""

FIRST_ROUNDS: Final = 1
"""Rounds until the first snapshot of a new cluster: there is nothing in it before its API server has begun."""

ALONE_SECONDS: Final = 30.0
"""Without a quorum for this long, a member saves what it has. An election takes a second or two."""

LEADER_ROUNDS: Final = 2
"""Rounds that the leader leaves to the others."""

CLOCK_SECONDS: Final = 60.0
"""A machine's clock that is further from the object store's than this is a concern: certificates and leases need it."""


class Snapshots(Step):
    """Schedules, serves requests, thins."""

    name = "snapshots"

    def __init__(self) -> None:
        self._background: Background | None = None
        self._lock: ClusterLock | None = None
        self._known: tuple[Snapshot, ...] = ()
        self._clock_offset = 0.0
        self._rounds_due = 0
        self._alone_since: float | None = None
        self._saved: Data | None = None
        """The survivor's snapshot, saved without a quorum: the data does not change until one does."""

    def applies(self, machine: Machine) -> bool:
        return machine.carries_member

    def run(self, context: Context) -> None:
        if self._background is None:
            # Leftovers of a crash of the agent.
            shutil.rmtree(context.paths.state / "snapshots", ignore_errors=True)
            self._background = Background(context, self.name, lambda: self.round(context), ROUND_SECONDS)
            self._background.start()

    def leave(self, context: Context) -> None:
        before_change(context, [context.machine.address])

    def round(self, context: Context) -> None:
        """Look once, and act."""
        # The same one every time: it notices a holder that died by watching it.
        self._lock = self._lock or lock_of(context)
        try:
            if not serves(context.machine.address):
                self._save_what_is_left(context, self._lock)
                return
            self._alone_since = self._saved = None
            self._serve_request(context, self._lock)
            self._keep_schedule(context, self._lock)
        except (LockedError, LockLostError) as error:
            context.log.changed(self.name, str(error))

    def _save_what_is_left(self, context: Context, lock: ClusterLock) -> None:
        """If a majority's disks are lost, only this one has the writes since the last snapshot."""
        now = time.monotonic()
        self._alone_since = self._alone_since or now
        request = requests.pending(context, RequestKind.SNAPSHOT)
        # One that was just restarted has not read all of its log yet.
        patience = ALONE_SECONDS if request is None else min(ROUND_SECONDS, ALONE_SECONDS)
        if now - self._alone_since < patience or (request is None and self._saved):
            return
        situation = joining(context).observe()
        if situation.data is None or situation.quorum is not None or decide(situation).action is not Action.START:
            return
        database = Folders(context.paths.etcd_volume).path(situation.data) / "member" / "snap" / "db"

        def save() -> str:
            return take_from_disk(context, lock, database).name

        with lock.hold(PURPOSE, lock_seconds(context.machine.address)):
            if request is not None:
                requests.serve(context, RequestKind.SNAPSHOT, request, save)
            else:
                context.log(self.name, f"etcd has no quorum: {save()} has all that this member knows")
            self._saved = situation.data

    def _serve_request(self, context: Context, lock: ClusterLock) -> None:
        if requests.pending(context, RequestKind.SNAPSHOT) is None:
            return
        with lock.hold(PURPOSE, lock_seconds(context.machine.address)):
            # Another member may have served it while this one waited.
            if request := requests.pending(context, RequestKind.SNAPSHOT):
                address = context.machine.address
                requests.serve(
                    context, RequestKind.SNAPSHOT, request,
                    lambda: take(context, lock, address, Reason.REQUEST).name,
                )  # fmt: skip
                self._look(context)

    def _keep_schedule(self, context: Context, lock: ClusterLock) -> None:
        interval = context.machine.snapshots.interval_seconds
        if not due(self._known, interval, time.time() + self._clock_offset):
            return
        if not due(self._look(context).snapshots, interval, time.time() + self._clock_offset):
            self._rounds_due = 0
            return
        self._rounds_due += 1
        if self._rounds_due <= self._rounds_to_wait(context):
            return
        with lock.hold(PURPOSE, lock_seconds(context.machine.address)):
            now = self._store_clock(context)
            # Asked again by the store's clock, and now that nobody else can be at it.
            if due(self._look(context).snapshots, interval, now):
                take(context, lock, context.machine.address, Reason.SCHEDULE)
                if gone := store(context).thin(context.machine.snapshots, now):
                    context.log(self.name, f"deleted, as the plan says: {', '.join(gone)}")
                self._look(context)

    def _rounds_to_wait(self, context: Context) -> int:
        rounds = 0 if self._known else FIRST_ROUNDS
        if len(context.machine.etcd.members) > 1 and size_at(context.machine.address).leader:
            rounds += LEADER_ROUNDS
        return rounds

    def _look(self, context: Context) -> Catalogue:
        found = store(context).catalogue()
        self._known = found.snapshots
        context.metrics.set("snapshots", len(found.snapshots))
        if found.newest is not None:
            # Its age is the scraper's clock minus this.
            context.metrics.set("snapshot_timestamp_seconds", found.newest.time)
            context.metrics.set("snapshot_bytes", found.sizes[found.newest.name])
            context.metrics.set("snapshot_revision", found.newest.revision)
        return found

    def _store_clock(self, context: Context) -> float:
        known = store(context)
        now = known.clock(known.keys.lock)
        self._clock_offset = now - time.time()
        context.metrics.set("clock_offset_seconds", -self._clock_offset)
        if abs(self._clock_offset) > CLOCK_SECONDS:
            context.concerns["clock"] = f"this machine's clock is {-self._clock_offset:+.0f} s off the object store's"
        else:
            context.concerns.pop("clock", None)
        return now
