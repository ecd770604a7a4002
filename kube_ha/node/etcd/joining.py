"""Makes this machine an etcd member by creating, joining or restoring the cluster.

The work is done in small actions, so that the agent can resume after a crash at any point.
"""

import secrets
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Final, TypeVar

from kube_ha.node.base import codes
from kube_ha.node.base.cloud import CloudError, ConflictError
from kube_ha.node.base.common_objects import read_order, read_record, restored_by, update_object
from kube_ha.node.base.step import NotYetError
from kube_ha.node.etcd.interfaces import Cluster, Disk
from kube_ha.node.etcd.lock import ClusterLock, LockedError, Store
from kube_ha.node.etcd.membership import (
    UNREADABLE,
    WITHOUT_QUORUM,
    Action,
    Data,
    Decision,
    Mark,
    Situation,
    Unreadable,
    decide,
    supersedes,
)
from kube_ha.node.etcd.record import Keys, Record, RestoreOrder, State, Static

CHANGE_SECONDS = 60.0
"""Duration of the lock for an etcd membership change.

The holder must renew the lock within this time, and does so repeatedly while a learner catches up.
"""


MAX_DECISIONS: Final = 8
"""Maximum number of actions in one attempt to start the local etcd member. The limit prevents an endless loop.

An action is, for example, moving an old data directory away or creating the membership record in the bucket. A valid
attempt needs fewer actions, even after a conflict with another member.
"""

Change = TypeVar("Change")


@dataclass
class Joining:
    """The procedure that brings one member into the etcd cluster."""

    uid: str
    member: str
    peer_url: str
    initial: dict[str, str]
    """Initial members of a new cluster, as a mapping from name to peer URL."""
    store: Store
    disk: Disk
    cluster: Cluster
    lock: ClusterLock
    log: Callable[[str], None]
    stack: Callable[[], Mapping[str, str] | None] = lambda: None
    """Callback that returns the stack's desired members (name to peer URL), or None if they are unknown."""
    consent: Callable[[RestoreOrder], None] = lambda order: None
    """Callback that runs after this member has restored a snapshot to disk, and before it switches to that data.

    It raises `NotYetError` while the old etcd cluster must keep running.
    """
    before_change: Callable[[], None] = lambda: None
    """Callback that runs before the etcd member list is changed, for example to take a snapshot. It must not raise."""
    await_format: Callable[[], None] = lambda: None
    """Callback that runs before this member is added to the etcd cluster.

    It raises `NotYetError` until the cluster's data is in a format that this machine's etcd version can read.
    """
    sleep: Callable[[float], None] = time.sleep
    patience: float = 120.0
    """Seconds for which the agent retries an etcd membership change, such as a learner's promotion.

    After this time, the agent gives up and releases the membership lock.
    """

    def settle(self, known: Situation | None = None) -> Decision:
        """Start the local etcd member, after any preparation such as joining the cluster or restoring a snapshot.

        Each pass reads the current state and decides on one action. Return the decision that started etcd. `known` is
        an optional result of `observe`, which saves the first read.

        Raises:
            NotYetError: The member must wait for another machine.
            CloudError, LockLostError, EtcdctlError: The caller should retry later.
        """
        for _ in range(MAX_DECISIONS):
            situation, known = known or self.observe(), None
            decision = decide(situation)
            self.log(f"membership row {decision.row}: {decision.action.value} ({decision.reason})")
            if self._act(situation, decision):
                return decision
        raise NotYetError(
            "etcd has not started yet, because the agent did not finish preparing this member in"
            f" {MAX_DECISIONS} steps. The agent will try again. The last step was: {decision.action.value}"
            f" (rule {decision.row} in kube_ha/node/etcd/membership.py)"
        )

    def observe(self) -> Situation:
        """Return the current state of the disk, the bucket and the etcd cluster.

        The agent chooses this member's next action from that state. Other members are queried only when needed.
        """
        data = self.disk.data(self.uid)
        record = self._record()
        order = None
        joined, restored = Mark.NONE, Mark.NONE
        ordered_may_serve = False
        stack = None
        try:
            order = read_order(self.store, self.uid)
            stack = self.stack() if data is None else None
            if isinstance(record, Record) and record.begun and self.member in record.members:
                joined = _mark((record.joined or {}).get(self.member, ""), self._prepared(record))
            if order is not None and self.member in order.members:
                restored = _mark(restored_by(self.store, self.uid, order, self.member), self._prepared(order))
            if order is not None and supersedes(order, record, data, self.uid):
                ordered_may_serve = self._may_serve(order)
        except (CloudError, ValueError) as error:
            self.log(f"cannot read the object store: {error}")
            record = UNREADABLE
        ordered_quorum = self.cluster.quorum(order) if order is not None and ordered_may_serve else None
        situation = Situation(
            uid=self.uid, member=self.member, peer_url=self.peer_url, data=data, record=record, joined=joined,
            quorum=None, order=order, restored=restored, ordered_quorum=ordered_quorum,
            stack=None if stack is None else frozenset(stack),
            has_moved=(stack or {}).get(self.member, self.peer_url) != self.peer_url,
        )  # fmt: skip
        if not isinstance(record, Record) or decide(situation).row == 1:
            return situation
        if data is not None or record.state is State.FORMED or joined is Mark.SPENT:
            return replace(situation, quorum=self.cluster.quorum(record))
        return situation

    def promote_if_learner(self) -> bool:
        """Promote this etcd member if it is still a learner. Return whether it is now a voting member.

        A member stays a learner if the agent crashes while the member joins.
        """
        record = self._record()
        quorum = self.cluster.quorum(record) if isinstance(record, Record) else None
        local_member = quorum.at(self.peer_url) if quorum else None
        if local_member is None or not local_member.learner:
            return local_member is not None
        with self.locked():
            self.retry_change(lambda: self.cluster.promote(local_member.member_id))
        return True

    def finish_forming(self) -> bool:
        """Mark a new etcd cluster as formed in the bucket, once all its members are healthy.

        Return whether the mark is set. The mark keeps a member with an empty disk from bootstrapping the cluster again.
        Call this only while etcd has quorum.
        """
        record, etag = read_record(self.store, self.uid)
        if record is None or record.state is State.FORMED:
            return record is not None
        if record.joined is not None and len(record.members) > 1:
            quorum = self.cluster.quorum(record)
            if quorum is None or not all(member.healthy for member in quorum.members):
                return False
        formed = record.model_copy(update={"state": State.FORMED})
        try:
            self.store.put(Keys(self.uid).record, formed.encode(), if_match=etag)
        except ConflictError:
            return False
        self.log(f"formed a new etcd cluster with the members {', '.join(sorted(record.members))}")
        return True

    def repair_record(self, *, serves: bool) -> bool:
        """Rewrite a missing or wrong etcd membership record in the bucket, and return whether it was written.

        The record is wrong if it contradicts this member's etcd data. The new record lists the initial members and the
        stack's current members.

        `serves` is true if this member is part of a quorum. Only such a member may overwrite the record of a started
        cluster. Even that member keeps a record from a later restore.
        """
        data = self.disk.data(self.uid)
        if data is None or data.uid != self.uid:
            return False
        cluster = self.disk.cluster_id(data)
        if cluster is None:
            return False
        record, etag = read_record(self.store, self.uid)
        if record is not None:
            matches = (record.generation, record.cluster_id) == (data.generation, cluster)
            if matches or (record.begun and not (serves and record.generation <= data.generation)):
                return False
        new_record = Record(
            generation=data.generation, token=f"{self.uid}-{data.generation}",
            members={**self.initial, **(self.stack() or {})}, state=State.FORMED, cluster=cluster,
        )  # fmt: skip
        try:
            self.store.put(Keys(self.uid).record, new_record.encode(), if_absent=etag is None, if_match=etag)
        except ConflictError:
            return False
        self.log(f"recreated the etcd membership record in the bucket from this member's data (cluster ID {cluster:x})")
        return True

    def _act(self, situation: Situation, decision: Decision) -> bool:
        """Carry out the action in `decision`, such as joining or restoring, and return whether etcd was started."""
        match decision.action:
            case Action.WAIT | Action.REFUSE:
                reason = codes.NO_QUORUM if decision == WITHOUT_QUORUM else ""
                raise NotYetError(f"{decision.action.value}: {decision.reason}", reason=reason)
            case Action.SET_ASIDE if situation.data:
                self.cluster.stop()
                self.disk.set_aside(situation.data)
                return False
            case Action.CREATE_RECORD:
                self._create_record(situation.order)
                return False
            case Action.START if situation.data:
                self._start_with(situation, situation.data)
                return True
            case Action.FORM if isinstance(situation.record, Record):
                return self._form(situation.record)
            case Action.RESTORE if situation.order:
                return self._restore(situation.order, situation.data)
            case Action.REPLACE | Action.JOIN:
                self._join()
                return True
        raise AssertionError(
            f"internal error: the agent cannot carry out the etcd membership decision {decision} in the state"
            f" {situation}"
        )

    def _create_record(self, order: RestoreOrder | None) -> None:
        # The new cluster must have a later generation than any finished restore order.
        generation = order.generation + 1 if order else 1
        token = f"{self.uid}-{generation}-{secrets.token_hex(8)}"
        members = dict(self.stack() or self.initial)
        record = Record(generation=generation, token=token, members=members, state=State.FORMING, joined={})
        existing, etag = read_record(self.store, self.uid)
        if existing is not None and (existing.begun or existing.members.keys() <= members.keys()):
            self.log("another member created the etcd membership record in the bucket first")
            return
        try:
            self.store.put(Keys(self.uid).record, record.encode(), if_absent=etag is None, if_match=etag)
        except ConflictError:
            self.log("another member created the etcd membership record in the bucket first")

    def _start_with(self, situation: Situation, data: Data) -> None:
        # etcd ignores the initial cluster if it has data, so an unreadable record must not keep the member down.
        static = situation.record if isinstance(situation.record, Record) else self._placeholder(data)
        self.cluster.start(data, static, static.initial_cluster, existing=True)
        self.disk.spend(data)

    def _placeholder(self, data: Data) -> Static:
        return Static(generation=data.generation, token=self.uid, members={self.member: self.peer_url})

    def _form(self, record: Record) -> bool:
        data = self._own_data(record)
        # An etcd process whose disk was wiped may still be running with its old state.
        self.cluster.stop()
        nonce = self.disk.prepare(data)

        def add_nonce(current: Record) -> Record:
            if current.token != record.token or current.begun:
                return current
            return current.model_copy(update={"joined": {**(current.joined or {}), self.member: nonce}})

        current = update_object(self.store, Keys(self.uid).record, Record, add_nonce)
        if current.token != record.token or (current.joined or {}).get(self.member) != nonce:
            return False
        if not current.begun:
            waiting_for = f"waiting for {', '.join(current.missing)}"
            raise NotYetError(
                f"this etcd member is {waiting_for}. A new etcd cluster starts only after every member has"
                " confirmed that it has no etcd data"
            )
        self.cluster.start(data, record, record.initial_cluster, existing=False)
        self.disk.spend(data)
        return True

    def _restore(self, order: RestoreOrder, old: Data | None) -> bool:
        data = self._own_data(order)
        self.cluster.restore(order, data, self.member)
        self.consent(order)
        self._renew_record(order)
        if not self._record_restored(order, data):
            return False
        self.cluster.abandon()
        self.disk.adopt_restored(data)
        if old is not None:
            self.disk.set_aside(old)
        self.cluster.start(data, order, order.initial_cluster, existing=False)
        self.disk.spend(data)
        return True

    def _record_restored(self, order: RestoreOrder, data: Data) -> bool:
        """Record in the restore request that this member has restored the snapshot on its current disk.

        Return whether this is recorded. It fails if a newer request exists, or if the member already registered another
        disk.
        """
        nonce = self.disk.prepare(data)

        def add_nonce(current: RestoreOrder) -> RestoreOrder:
            if current.token != order.token or self.member in current.restored:
                return current
            return current.model_copy(update={"restored": {**current.restored, self.member: nonce}})

        current = update_object(self.store, Keys(self.uid).restore, RestoreOrder, add_nonce)
        return current.token == order.token and current.restored.get(self.member) == nonce

    def _renew_record(self, order: RestoreOrder) -> None:
        """Update the cluster's membership record in the bucket to describe the restored etcd cluster.

        This must happen before any member starts on the restored data.
        """
        record, etag = read_record(self.store, self.uid)
        if record is None or record.generation < order.generation:
            self.store.put(Keys(self.uid).record, order.record().encode(), if_absent=etag is None, if_match=etag)

    def _join(self) -> None:
        # Do this before taking the lock, because a slow snapshot would let the lock expire.
        self.before_change()
        with self.locked():
            # Decide again with the lock held, because the member list may have changed.
            situation = self.observe()
            decision = decide(situation)
            record, quorum = situation.record, situation.quorum
            if decision.action not in {Action.REPLACE, Action.JOIN} or not isinstance(record, Record) or not quorum:
                raise NotYetError(
                    "this member did not join etcd, because the cluster's state changed while the agent was"
                    f" preparing to join. The agent will try again. Current state: {decision.reason} (rule"
                    f" {decision.row} in kube_ha/node/etcd/membership.py)"
                )
            if old := quorum.predecessor(self.member, self.peer_url):
                self.retry_change(lambda: self.cluster.remove(old.member_id), record)
            self.retry_change(self.await_format, record)
            member_id, initial_cluster = self.retry_change(
                lambda: self.cluster.add_learner(self.member, self.peer_url), record
            )
            data = Data(self.uid, record.generation, member_id)
            self.disk.prepare(data)
            self.cluster.start(data, record, initial_cluster, existing=True)
            self.disk.spend(data)
            self.retry_change(lambda: self.cluster.promote(member_id), record)

    def retry_change(self, operation: Callable[[], Change], record: Record | None = None) -> Change:
        """Retry an etcd membership change until etcd accepts it, for up to `self.patience` seconds.

        etcd rejects a change until it is safe, which usually takes a few seconds. The membership lock is renewed before
        each attempt.

        A restore ends the attempts, because it replaces the cluster and may need this member. `record` names the
        cluster to change, if that is not the cluster of this member's data.
        """
        waited, target = 0.0, record or self.disk.data(self.uid)
        while True:
            self.lock.confirm()
            try:
                return operation()
            except NotYetError:
                if waited >= self.patience:
                    raise
            self.sleep(0.5)
            waited += 0.5
            if target and (order := read_order(self.store, self.uid)) and order.generation > target.generation:
                raise NotYetError("the change of etcd's members has stopped, because a restore was requested")

    def locked(self) -> "_MembershipLock":
        return _MembershipLock(self.lock)

    def _own_data(self, static: Static) -> Data:
        return Data(self.uid, static.generation, static.member_id(self.member))

    def _prepared(self, static: Static) -> str | None:
        return self.disk.nonce(self._own_data(static))

    def _may_serve(self, order: RestoreOrder) -> bool:
        """Return whether a majority of the etcd members have restored the snapshot, so that they can form a quorum."""
        has_restored = [restored_by(self.store, self.uid, order, name) is not None for name in order.members]
        return sum(has_restored) > len(has_restored) // 2

    def _record(self) -> Record | Unreadable | None:
        try:
            return read_record(self.store, self.uid)[0]
        except (CloudError, NotYetError) as error:
            self.log(f"cannot read the etcd membership record from the bucket: {error}")
            return UNREADABLE


def _mark(stored: str | None, prepared: str | None) -> Mark:
    """Compare the random ID that a member registered in the bucket (`stored`) with the ID on its disk (`prepared`).

    A member writes the same ID to both places before etcd's first start, and deletes the ID on disk after that start.

    Returns:
        `NONE` if the bucket has no ID, and `OURS` if the IDs are equal. Otherwise `SPENT`: etcd has already started
            once, or the disk was replaced.
    """
    if stored is None:
        return Mark.NONE
    return Mark.OURS if stored == prepared else Mark.SPENT


class _MembershipLock:
    """The lock for one membership change. It raises `NotYetError` if another machine holds the lock."""

    def __init__(self, lock: ClusterLock) -> None:
        self._held = lock.hold("membership", CHANGE_SECONDS)

    def __enter__(self) -> None:
        try:
            self._held.__enter__()
        except LockedError as error:
            raise NotYetError(str(error)) from None

    def __exit__(self, *exception: object) -> None:
        self._held.__exit__(*exception)  # type: ignore[arg-type]
