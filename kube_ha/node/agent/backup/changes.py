"""The step `changes`: between two snapshots, every write goes to the object store within seconds.

A member begins where the segments end, since etcd keeps its history for minutes. If nobody uploaded for longer, the
changes go on from a new snapshot.
"""

import time
from contextlib import suppress
from threading import Event
from typing import Final

from kube_ha.node.agent.backup.change_writer import SUBJECT, Writer
from kube_ha.node.agent.backup.take_snapshot import PURPOSE as SNAPSHOT
from kube_ha.node.agent.backup.take_snapshot import lock_of, lock_seconds, serves, store, take
from kube_ha.node.agent.base.background import Background
from kube_ha.node.agent.base.common_objects import read_order
from kube_ha.node.agent.base.store_clock import store_time
from kube_ha.node.agent.cloud import AccessDeniedError
from kube_ha.node.agent.etcd.watch import CompactedError, Watch, connected
from kube_ha.node.agent.step import Context, Step, StepError
from kube_ha.node.boot.machine import Machine
from kube_ha.node.etcd.changes import ChangeKeys, life_seconds, reached
from kube_ha.node.etcd.etcd import Files
from kube_ha.node.etcd.record import REVISIONS
from kube_ha.node.etcd.snapshots import Reason, SnapshotKeys

ROUND_SECONDS: Final = 10.0
"""After so long a member begins again whose etcd or store has failed it."""

TIDY_SECONDS: Final = 3600.0
ACTIVE_SECONDS: Final = 60.0
"""How often old segments are deleted, by a member that has uploaded one so recently."""


class Changes(Step):
    """Keeps what snapshots do not have yet."""

    name = SUBJECT

    def __init__(self) -> None:
        self._backgrounds: tuple[Background, ...] = ()
        self._writer: Writer | None = None
        self._leaves = Event()

    def applies(self, machine: Machine) -> bool:
        return machine.carries_member and machine.snapshots.changes

    def run(self, context: Context) -> None:
        self._leaves.clear()
        self._backgrounds = self._backgrounds or (
            Background(context, self.name, lambda: self.round(context), ROUND_SECONDS),
            # By itself: an hour's segments take a cloud longer to delete than a write may wait.
            Background(context, f"old-{self.name}", lambda: self.tidy(context), TIDY_SECONDS),
        )
        for one in self._backgrounds:
            one.start()

    def leave(self, context: Context) -> None:
        self._leaves.set()

    def round(self, context: Context) -> None:
        """Keep changes for as long as this member's etcd runs, once there is a snapshot to begin with.

        Raises:
            StepError: some changes are gone, and no snapshot could be taken instead.
        """
        oldest = 0
        while not self._leaves.is_set() and serves(context.machine.address):
            if not (wanted := beginnings(context)):
                return
            begin = next((one for one in wanted if one >= oldest), None)
            if begin is None:
                close_gap(context, wanted[-1], oldest)
                continue
            with connected(context.machine.address, Files(context.paths.etcd_configuration)) as connection:
                try:
                    self._writer = Writer(context, Watch(connection, begin))
                    self._writer.write(self._leaves)
                except CompactedError as error:
                    # No gap yet: others may have gone on while this member was cut off.
                    oldest = max(error.oldest, begin + 1)

    def tidy(self, context: Context) -> None:
        """Delete old segments, unless that is another member's work."""
        if self._writer is not None and time.monotonic() - self._writer.uploaded_at < ACTIVE_SECONDS:
            delete_old(context)


def beginnings(context: Context) -> list[int]:
    """Revisions from which to go on, the better one first: after the last segment, and after all that the newest
    snapshot leads to. None without a snapshot.
    """
    # By revision: where a clock was wrong, the newest by its name is not, and would have a gap again and again.
    covered = max((one.revision for one in store(context).catalogue().snapshots), default=None)
    if covered is None:
        return []
    keys = ChangeKeys(context.machine.uid)
    segments = keys.segments(entry.key for entry in context.cloud.list(keys.prefix))
    needed = reached(segments, covered)
    return [min(needed, max((one.last for one in segments), default=needed)) + 1, needed + 1]


def close_gap(context: Context, begin: int, oldest: int) -> None:
    """Take a snapshot, from which on changes are kept again.

    Raises:
        StepError: none could be taken; it is tried again.
    """
    gap = f"what was written from revision {begin} to {oldest - 1} is in no snapshot and was not kept"
    if oldest - begin >= REVISIONS // 2:
        gap = "the cluster was restored, and no snapshot is of what it is now"
    context.concerns[SUBJECT] = f"{SUBJECT}: {gap}"
    held, address = lock_of(context), context.machine.address
    try:
        with held.hold(SNAPSHOT, lock_seconds(address)):
            name = take(context, held, address, Reason.SCHEDULE).name
    except Exception as error:
        raise StepError(f"{gap}; a snapshot would close the gap: {error}") from error
    context.log(SUBJECT, f"{gap}; changes are kept from {name} on")


def delete_old(context: Context) -> None:
    """Delete the segments that no snapshot of the plan's closest ones leads to, and what restores made of such."""
    keys, brought = ChangeKeys(context.machine.uid), SnapshotKeys(context.machine.uid).all_brought
    oldest = store_time(context) - life_seconds(context.machine.snapshots)
    segments = keys.segments(entry.key for entry in context.cloud.list(keys.prefix))
    old = [keys.segment(one) for one in segments if one.time < oldest]
    old += [entry.key for entry in context.cloud.list(brought) if entry.modified < oldest]
    order = read_order(context.cloud, context.machine.uid) if old else None
    for key in old:
        if order is not None and order.snapshot == key and not order.finished:
            continue
        # Locked for longer by an earlier plan.
        with suppress(AccessDeniedError):
            context.cloud.delete(key)
