"""Decision table that determines how a machine joins etcd without causing a split brain.

`decide` returns the first `Decision` that matches a `Situation`, and does no I/O. A generation is one etcd cluster:
each restore from a snapshot starts a new generation. Two rules apply:

- A member never votes again under its old ID after it has lost its data. Members with empty disks may form a cluster
  only all together, after each has registered its disk in the cluster's membership record in the bucket. Otherwise a
  member with an empty disk joins as a learner under a new ID, which requires a quorum.
- Unreadable does not mean absent. A failed request never causes a machine to form a cluster, remove a member or move
  its data aside.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Final

from kube_ha.node.etcd.record import Record, RestoreOrder, State

NO_QUORUM: Final = "no data, the cluster exists, and no quorum of it answers"
"""Status message of a member with an empty disk while it waits for a quorum."""


class Unreadable(Enum):
    """Marker for an object store request that failed or returned invalid data."""

    UNREADABLE = "unreadable"


UNREADABLE: Final = Unreadable.UNREADABLE


class Mark(Enum):
    """What the object store shows about whether this member already had a data directory in an etcd cluster."""

    NONE = "none"
    OURS = "ours"
    """The object store lists the data directory that is prepared on this volume, and etcd has never run on it."""
    SPENT = "spent"
    """The object store lists a data directory that is on a lost disk, or that etcd has already run on."""


@dataclass(frozen=True)
class Data:
    """The cluster and the member that the etcd data on this machine's volume belongs to."""

    uid: str
    generation: int
    member_id: int


@dataclass(frozen=True)
class Voter:
    """One entry in etcd's member list: a voting member or a learner."""

    member_id: int
    peer_url: str
    learner: bool
    healthy: bool
    name: str = ""
    """Member name, or "" if the member has never started."""


@dataclass(frozen=True)
class Quorum:
    """etcd's member list, which a quorum of the members has just confirmed."""

    members: tuple[Voter, ...]

    def has(self, member_id: int) -> bool:
        return any(member.member_id == member_id for member in self.members)

    def at(self, peer_url: str) -> Voter | None:
        return next((member for member in self.members if member.peer_url == peer_url), None)

    def survives_removal(self, member_id: int) -> bool:
        rest = [member for member in self.members if not member.learner and member.member_id != member_id]
        return sum(member.healthy for member in rest) >= len(rest) // 2 + 1

    def obsolete_members(self, stack: Mapping[str, str]) -> tuple[Voter, ...]:
        """Return the members that are no longer in `stack`, which maps the desired members' names to peer URLs."""
        return tuple(
            member for member in self.members if member.name not in stack and member.peer_url not in stack.values()
        )

    def next_removal(self, stack: Mapping[str, str]) -> Voter | None:
        """Return the next obsolete member that can be removed without losing quorum, or None.

        Learners are removed first and unhealthy members next, because removing them does not reduce availability.
        """
        ordered = sorted(self.obsolete_members(stack), key=lambda member: (not member.learner, member.healthy))
        return next((member for member in ordered if member.learner or self.survives_removal(member.member_id)), None)


@dataclass(frozen=True)
class Situation:
    uid: str
    member: str
    peer_url: str
    data: Data | None
    record: Record | Unreadable | None
    joined: Mark
    """Whether this member already had data in the etcd cluster that `record` describes. Ignored if `record` is None."""
    quorum: Quorum | None
    """Member list of the etcd cluster that `record` describes, or None if no quorum responds or `record` is None."""
    order: RestoreOrder | None = None
    restored: Mark = Mark.NONE
    """Whether this member has already restored the snapshot of the restore request in `order`."""
    ordered_quorum: Quorum | None = None
    """Member list of the etcd cluster that the restore request in `order` creates, or None if no quorum responds."""
    stack: frozenset[str] | None = None
    """Names of the desired members, as last written by the Pulumi program, or None if unknown."""

    @property
    def is_removed(self) -> bool:
        return self.stack is not None and self.member not in self.stack


class Action(Enum):
    """What a machine does next with its etcd member. After some actions, the machine runs the decision table again."""

    RESTORE = "restore the requested snapshot, start"
    SET_ASIDE = "set the data aside, decide again"
    START = "start with the data"
    WAIT = "wait, decide again"
    CREATE_RECORD = "create the membership record of a new cluster, decide again"
    FORM = "register the empty disk, and start when all members have registered"
    REPLACE = "remove the previous membership, join as a learner, start, promote"
    JOIN = "join as a learner, start, promote"
    REFUSE = "never form a second cluster: wait for a quorum, decide again"


@dataclass(frozen=True)
class Decision:
    row: int
    action: Action
    reason: str


def decide(situation: Situation) -> Decision:
    for row in ROWS:
        if decision := row(situation):
            return decision
    raise AssertionError("row 9 matches everything")


def supersedes(order: RestoreOrder, record: Record | Unreadable | None, data: Data | None, uid: str) -> bool:
    """Return whether a restore request still applies to this machine.

    The request must be newer than the machine's data of cluster `uid`, and not older than the membership record.
    """
    if isinstance(record, Unreadable):
        return False
    data_generation = data.generation if data and data.uid == uid else 0
    return order.generation > data_generation and order.generation >= (record.generation if record else 0)


def _row_1_restore(situation: Situation) -> Decision | None:
    order = situation.order
    if order is None or not supersedes(order, situation.record, situation.data, situation.uid):
        return None
    if situation.member in order.members and situation.restored is not Mark.SPENT and _is_awaited(order, situation):
        return Decision(
            1,
            Action.RESTORE,
            f"a restore from {order.snapshot} was requested, which starts generation {order.generation} of"
            " the etcd cluster",
        )
    if situation.data is not None:
        reason = (
            "its quorum continued without this member"
            if situation.ordered_quorum
            else "this member already restored it or is not part of it"
        )
        return Decision(1, Action.SET_ASIDE, f"generation {order.generation} supersedes the local data, and {reason}")
    return None


def _is_awaited(order: RestoreOrder, situation: Situation) -> bool:
    """Return whether the restored cluster still lists this member. Also return True if it has no quorum yet.

    A member that restores later than the others has never voted, so it can safely start from the same snapshot and
    catch up.
    """
    return situation.ordered_quorum is None or situation.ordered_quorum.has(order.member_id(situation.member))


def _row_2_unreadable(situation: Situation) -> Decision | None:
    if not isinstance(situation.record, Unreadable):
        return None
    if situation.data is not None and situation.data.uid == situation.uid:
        return Decision(
            2, Action.START, "the cluster record cannot be read, but the local data belongs to this cluster"
        )
    return Decision(
        2,
        Action.WAIT,
        "the cluster record cannot be read and there is no local data of this cluster: no action is safe",
    )


def _row_3_outdated(situation: Situation) -> Decision | None:
    if situation.data is not None and situation.data.uid != situation.uid:
        return Decision(
            3, Action.SET_ASIDE, f"the data belongs to cluster {situation.data.uid}, not to {situation.uid}"
        )
    if situation.data is None or not isinstance(situation.record, Record):
        return None
    if situation.data.generation < situation.record.generation:
        reason = (
            f"the data is from generation {situation.data.generation}, but the cluster is at generation"
            f" {situation.record.generation}"
        )
        if situation.quorum is None:
            return Decision(
                3,
                Action.WAIT,
                f"{reason}, which has no reachable quorum. If the quorum cannot recover, run `kube-ha restore`",
            )
        return Decision(3, Action.SET_ASIDE, reason)
    if situation.quorum is not None and not situation.quorum.has(situation.data.member_id):
        return Decision(3, Action.SET_ASIDE, f"a quorum responds and does not list member {situation.data.member_id:x}")
    return None


def _row_4_data(situation: Situation) -> Decision | None:
    if situation.data is None:
        return None
    return Decision(4, Action.START, f"found data of member {situation.data.member_id:x}")


def _row_9_removed(situation: Situation) -> Decision | None:
    # A member that has registered its disk must continue, because the other founding members wait for it.
    is_forming = (
        isinstance(situation.record, Record)
        and situation.record.state is State.FORMING
        and situation.joined is Mark.OURS
    )
    if not situation.is_removed or is_forming:
        return None
    return Decision(
        9,
        Action.WAIT,
        f"no data, and {situation.member} was removed from the stack: waiting for this machine to be deleted",
    )


def _row_5_no_record(situation: Situation) -> Decision | None:
    if situation.record is None:
        return Decision(5, Action.CREATE_RECORD, "no data on this machine and no record in the bucket: a new cluster")
    if isinstance(situation.record, Unreadable) or situation.record.begun or situation.stack is None:
        return None
    if not (removed := situation.record.members.keys() - situation.stack):
        return None
    reason = f"the cluster has not started and waits for {', '.join(sorted(removed))}, which the stack no longer has"
    return Decision(5, Action.CREATE_RECORD, reason)


def _row_6_forming(situation: Situation) -> Decision | None:
    record = situation.record
    if not isinstance(record, Record) or record.state is not State.FORMING or situation.joined is Mark.SPENT:
        return None
    if record.members.get(situation.member) != situation.peer_url:
        return None
    return Decision(
        6,
        Action.FORM,
        f"the etcd cluster (generation {record.generation}) is forming, and this member has no data from it",
    )


def _row_7_in_the_list(situation: Situation) -> Decision | None:
    old = situation.quorum.at(situation.peer_url) if situation.quorum else None
    if situation.quorum is None or old is None:
        return None
    if not situation.quorum.survives_removal(old.member_id):
        return Decision(7, Action.WAIT, f"removing {old.member_id:x} would leave the others without quorum")
    return Decision(
        7, Action.REPLACE, f"a quorum responds and lists this member as {old.member_id:x}, whose disk was lost"
    )


def _row_8_not_in_the_list(situation: Situation) -> Decision | None:
    if situation.quorum is None:
        return None
    return Decision(8, Action.JOIN, "a quorum responds and does not list this member")


def _row_9_refuse(situation: Situation) -> Decision | None:
    return Decision(9, Action.REFUSE, NO_QUORUM)


ROWS: Final[tuple[Callable[[Situation], Decision | None], ...]] = (
    _row_1_restore,
    _row_2_unreadable,
    _row_3_outdated,
    _row_4_data,
    _row_9_removed,
    _row_5_no_record,
    _row_6_forming,
    _row_7_in_the_list,
    _row_8_not_in_the_list,
    _row_9_refuse,
)
