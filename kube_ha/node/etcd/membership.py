"""Decide how a machine joins etcd without causing a split brain. This module does no I/O.

`decide` returns the first `Decision` that matches a `Situation`. Each restore from a snapshot creates a new etcd
cluster with a higher `generation` number. These rules apply:

- A member never votes again under its old ID after it has lost its data.
- Members with empty disks may form a cluster only all together. Each must first register its disk in the cluster's
  membership record in the bucket.
- Any other member with an empty disk joins as a learner under a new ID. This requires a quorum.
- A failed request never causes a machine to form a cluster, remove a member or move its data aside.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Final

from kube_ha.node.base import released_sentences
from kube_ha.node.etcd.record import Record, RestoreOrder, State

NO_QUORUM: Final = released_sentences.NO_QUORUM
"""Status message of a member with an empty disk while it waits for a quorum."""


class Unreadable(Enum):
    """Marker for an object store request that failed or returned invalid data."""

    UNREADABLE = "unreadable"


UNREADABLE: Final = Unreadable.UNREADABLE


class Mark(Enum):
    """State of the etcd data directory that a member registered in the bucket: not registered, unused, or unusable."""

    NONE = "none"
    OURS = "ours"
    """The member registered an etcd data directory in the bucket. That directory is on this machine and is still
    unused.
    """
    SPENT = "spent"
    """The member registered an etcd data directory in the bucket, but cannot start a cluster with it.

    Either the directory was lost with its disk, or etcd has already used it.
    """


@dataclass(frozen=True)
class Data:
    """Identity of the etcd data on this machine's volume: its cluster and its member."""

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

    def predecessor(self, name: str, peer_url: str) -> Voter | None:
        """Return the member that a machine with an empty disk replaces: at its own address, or else with its name."""
        return self.at(peer_url) or next((member for member in self.members if member.name == name), None)

    def survives_removal(self, member_id: int) -> bool:
        rest = [member for member in self.members if not member.learner and member.member_id != member_id]
        return sum(member.healthy for member in rest) >= len(rest) // 2 + 1

    def obsolete_members(self, stack: Mapping[str, str]) -> tuple[Voter, ...]:
        """Return the etcd members that were removed from the Pulumi stack.

        `stack` maps the name of each desired member to its peer URL.
        """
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
    """State of the empty disk that this member registered in the cluster's membership record in the bucket.

    The value is ignored if there is no such record.
    """
    quorum: Quorum | None
    """Member list of the current etcd cluster.

    It is None if no quorum responds, or if the bucket has no membership record for the cluster.
    """
    order: RestoreOrder | None = None
    restored: Mark = Mark.NONE
    """Whether this member has already restored the snapshot that the current restore request names."""
    ordered_quorum: Quorum | None = None
    """Member list of the etcd cluster that is being restored from a snapshot. It is None if no quorum responds."""
    stack: frozenset[str] | None = None
    """Names of the desired members, as last written by the Pulumi program, or None if unknown."""
    has_moved: bool = False
    """Whether the stack gives this member's name to another address. This machine must not replace that member."""

    @property
    def is_removed(self) -> bool:
        return self.has_moved or (self.stack is not None and self.member not in self.stack)


class Action(Enum):
    """What a machine does next with its etcd member. The value describes the action in the agent's log."""

    RESTORE = "restore the requested snapshot and start etcd"
    SET_ASIDE = "move the local etcd data aside and check the cluster again"
    START = "start etcd with the local data"
    WAIT = "wait before starting etcd"
    CREATE_RECORD = "create the membership record of a new etcd cluster in the bucket"
    FORM = "register this machine's empty disk, and start etcd when all members have registered theirs"
    REPLACE = "remove this machine's old etcd member, and join the cluster again as a new member"
    JOIN = "join the etcd cluster as a new member"
    REFUSE = "wait for a quorum, and never form a second cluster"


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
    """Return whether the restore request `order` still applies to this machine.

    Restores are numbered in sequence. The request must be newer than the machine's etcd data. It must also be at least
    as new as the cluster's membership record in the bucket (`record`).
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
            f"a restore from snapshot {order.snapshot} was requested",
        )
    if situation.data is not None:
        reason = (
            "the restored cluster no longer lists this member"
            if situation.ordered_quorum
            else "the restore does not include this machine's etcd member, or the member has already restored the"
            " snapshot"
        )
        return Decision(
            1,
            Action.SET_ASIDE,
            f"the cluster is being restored from snapshot {order.snapshot}, so the local etcd data is"
            f" outdated. This machine cannot restore the snapshot, because {reason}",
        )
    return None


def _is_awaited(order: RestoreOrder, situation: Situation) -> bool:
    """Return whether this etcd member may still take part in a restore from a snapshot.

    It may do so unless a quorum of the restored cluster no longer lists it. A late member has never voted, so it can
    safely start from the same snapshot and catch up.
    """
    return situation.ordered_quorum is None or situation.ordered_quorum.has(order.member_id(situation.member))


def _row_2_unreadable(situation: Situation) -> Decision | None:
    if not isinstance(situation.record, Unreadable):
        return None
    if situation.data is not None and situation.data.uid == situation.uid:
        return Decision(
            2,
            Action.START,
            "the cluster's membership record in the bucket cannot be read, but the local etcd data belongs"
            " to this cluster",
        )
    return Decision(
        2,
        Action.WAIT,
        "the cluster's membership record in the bucket cannot be read, and this machine has no etcd data of"
        " this cluster. Check the bucket and its permissions",
    )


def _row_3_outdated(situation: Situation) -> Decision | None:
    if situation.data is not None and situation.data.uid != situation.uid:
        return Decision(
            3,
            Action.SET_ASIDE,
            f"the local etcd data belongs to cluster {situation.data.uid}, but this machine is in cluster"
            f" {situation.uid}",
        )
    if situation.data is None or not isinstance(situation.record, Record):
        return None
    if situation.data.generation < situation.record.generation:
        reason = "the local etcd data is older than the cluster's last restore"
        if situation.quorum is None:
            return Decision(
                3,
                Action.WAIT,
                f"{reason}, and the restored cluster has no reachable quorum. If the quorum cannot recover,"
                " run `kube-ha restore`",
            )
        return Decision(3, Action.SET_ASIDE, reason)
    if situation.quorum is not None and not situation.quorum.has(situation.data.member_id):
        return Decision(
            3,
            Action.SET_ASIDE,
            f"the etcd cluster has a quorum and does not list member {situation.data.member_id:x}. The local"
            " etcd data belongs to that removed member",
        )
    return None


def _row_4_data(situation: Situation) -> Decision | None:
    if situation.data is None:
        return None
    return Decision(4, Action.START, f"this machine's disk has the data of etcd member {situation.data.member_id:x}")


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
        f"{situation.member} was removed from the stack and has no etcd data, so this machine waits to be deleted",
    )


def _row_5_no_record(situation: Situation) -> Decision | None:
    if situation.record is None:
        return Decision(
            5,
            Action.CREATE_RECORD,
            "this machine has no etcd data and the bucket has no membership record, so the cluster is new",
        )
    if isinstance(situation.record, Unreadable) or situation.record.begun or situation.stack is None:
        return None
    if not (removed := situation.record.members.keys() - situation.stack):
        return None
    reason = (
        "the new etcd cluster cannot start, because it waits for members that were removed from the stack:"
        f" {', '.join(sorted(removed))}"
    )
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
        "a new etcd cluster is forming, and this machine has no data of that cluster yet",
    )


def _row_7_in_the_list(situation: Situation) -> Decision | None:
    old = situation.quorum.predecessor(situation.member, situation.peer_url) if situation.quorum else None
    if situation.quorum is None or old is None:
        return None
    if not situation.quorum.survives_removal(old.member_id):
        return Decision(
            7,
            Action.WAIT,
            "this machine lost its etcd data and must rejoin as a new member. It cannot rejoin yet, because"
            f" removing its old member {old.member_id:x} would leave the others without quorum. Start the"
            " etcd members that are down",
        )
    return Decision(
        7,
        Action.REPLACE,
        f"the etcd cluster still lists this machine as member {old.member_id:x}, but the data of that member was lost",
    )


def _row_8_not_in_the_list(situation: Situation) -> Decision | None:
    if situation.quorum is None:
        return None
    return Decision(8, Action.JOIN, "the etcd cluster has a quorum, and this machine is not one of its members")


WITHOUT_QUORUM: Final = Decision(9, Action.REFUSE, NO_QUORUM)


def _row_9_refuse(situation: Situation) -> Decision | None:
    return WITHOUT_QUORUM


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
