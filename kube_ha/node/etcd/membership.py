"""Which member of which cluster a machine becomes: the decision table that prevents split brain. First match wins.

Pure: what is known goes in as a `Situation`, what to do comes out as a `Decision`. Two rules carry it:

- A member votes in a generation with one history. One with an empty disk may form a cluster only together with all
  of its members, each with a blank disk that the record knows; else it comes in as a learner, by the consent of a
  quorum, under a new ID.
- "Unreadable" is not "absent": nothing is formed, removed or set aside because something did not answer.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Final

from kube_ha.node.etcd.record import Record, RestoreOrder, State

NO_QUORUM: Final = "no data, the cluster exists, and no quorum of it answers"
"""The message of a member with an empty disk, while it waits for the others."""


class Unreadable(Enum):
    """The object store did not answer, or not with what was asked."""

    UNREADABLE = "unreadable"


UNREADABLE: Final = Unreadable.UNREADABLE


class Mark(Enum):
    """The object store's record of this member having had data in a generation."""

    NONE = "none"
    OURS = "ours"
    """It names the folder that is prepared on this volume and that etcd never ran on."""
    SPENT = "spent"
    """It names one on a disk that is gone, or that etcd ran on."""


@dataclass(frozen=True)
class Data:
    """etcd's data on this member's volume."""

    uid: str
    generation: int
    member_id: int


@dataclass(frozen=True)
class Voter:
    """A member in a quorum's list."""

    member_id: int
    peer_url: str
    learner: bool
    healthy: bool
    name: str = ""
    """Empty for one that has never started."""


@dataclass(frozen=True)
class Quorum:
    """A member list that a quorum agreed on just now, of the generation asked for."""

    members: tuple[Voter, ...]

    def has(self, member_id: int) -> bool:
        """Whether the member with this ID is in the list."""
        return any(member.member_id == member_id for member in self.members)

    def at(self, peer_url: str) -> Voter | None:
        """The member at this peer URL."""
        return next((member for member in self.members if member.peer_url == peer_url), None)

    def survives_removal(self, member_id: int) -> bool:
        """Whether the healthy voters without this member are a majority of the voters without it."""
        rest = [member for member in self.members if not member.learner and member.member_id != member_id]
        return sum(member.healthy for member in rest) >= len(rest) // 2 + 1

    def given_up(self, stack: Mapping[str, str]) -> tuple[Voter, ...]:
        """Members that a stack has no more; `stack` is name → peer URL of those that it has."""
        return tuple(one for one in self.members if one.name not in stack and one.peer_url not in stack.values())

    def next_removal(self, stack: Mapping[str, str]) -> Voter | None:
        """The next member to remove of those that the stack dropped; None if there is none, or if the others
        would be left without a quorum. First who costs it nothing: learners, then the dead.
        """
        ordered = sorted(self.given_up(stack), key=lambda one: (not one.learner, one.healthy))
        return next((one for one in ordered if one.learner or self.survives_removal(one.member_id)), None)


@dataclass(frozen=True)
class Situation:
    """Everything the decision follows from."""

    uid: str
    member: str
    peer_url: str
    data: Data | None
    record: Record | Unreadable | None
    joined: Mark
    """Of the record's generation; counts only where there is a record."""
    quorum: Quorum | None
    """Of the record's generation; None where none answers or there is no record."""
    order: RestoreOrder | None = None
    restored: Mark = Mark.NONE
    """Of the order's generation."""
    ordered_quorum: Quorum | None = None
    """Of the order's generation."""
    stack: frozenset[str] | None = None
    """Names of the members that the stack has, by its program's last word; None where nobody knows."""

    @property
    def given_up(self) -> bool:
        """Whether the stack has this member no more."""
        return self.stack is not None and self.member not in self.stack


class Action(Enum):
    """The member's action. Those that say "again" decide anew afterwards."""

    RESTORE = "restore the ordered snapshot, start"
    SET_ASIDE = "set the data aside, decide again"
    START = "start with the data"
    WAIT = "wait, decide again"
    CREATE_RECORD = "create the record as forming, decide again"
    FORM = "put this blank disk down, start when all members have"
    REPLACE = "remove the old self, join as a learner, start, promote"
    JOIN = "join as a learner, start, promote"
    REFUSE = "never form a second cluster: wait for a quorum, decide again"


@dataclass(frozen=True)
class Decision:
    """A row of the table, chosen."""

    row: int
    action: Action
    reason: str


def decide(situation: Situation) -> Decision:
    """The first row that matches. Rows are those of the table in the design, 1 to 9."""
    for row in ROWS:
        if decision := row(situation):
            return decision
    raise AssertionError("row 9 matches everything")


def overtakes(order: RestoreOrder, record: Record | Unreadable | None, data: Data | None, uid: str) -> bool:
    """Whether an order is newer than this member's data of the cluster `uid`, and no older than the cluster."""
    if isinstance(record, Unreadable):
        return False
    had = data.generation if data and data.uid == uid else 0
    return order.generation > had and order.generation >= (record.generation if record else 0)


def _row_1_restore(now: Situation) -> Decision | None:
    order = now.order
    if order is None or not overtakes(order, now.record, now.data, now.uid):
        return None
    if now.member in order.members and now.restored is not Mark.SPENT and _is_awaited(order, now):
        return Decision(1, Action.RESTORE, f"generation {order.generation} is ordered from {order.snapshot}")
    if now.data is not None:
        why = "its quorum went on without" if now.ordered_quorum else "this member took part in it, or is not in it"
        return Decision(1, Action.SET_ASIDE, f"generation {order.generation} replaced the data's, and {why}")
    return None


def _is_awaited(order: RestoreOrder, now: Situation) -> bool:
    """Whether nobody has removed the member that this one would be. One that comes late, and never voted, begins with
    the log that all of its generation began with, and is brought up to date.
    """
    return now.ordered_quorum is None or now.ordered_quorum.has(order.member_id(now.member))


def _row_2_unreadable(now: Situation) -> Decision | None:
    if not isinstance(now.record, Unreadable):
        return None
    if now.data is not None and now.data.uid == now.uid:
        return Decision(2, Action.START, "the record cannot be read, and there is data of this cluster")
    return Decision(2, Action.WAIT, "the record cannot be read and there is no data of this cluster: nothing is safe")


def _row_3_outdated(now: Situation) -> Decision | None:
    if now.data is not None and now.data.uid != now.uid:
        return Decision(3, Action.SET_ASIDE, f"the data is of cluster {now.data.uid}, not of {now.uid}")
    if now.data is None or not isinstance(now.record, Record):
        return None
    if now.data.generation < now.record.generation:
        why = f"the data is of generation {now.data.generation}, the cluster is at {now.record.generation}"
        if now.quorum is None:
            return Decision(3, Action.WAIT, f"{why}, of which no quorum answers: make restore, if none can come back")
        return Decision(3, Action.SET_ASIDE, why)
    if now.quorum is not None and not now.quorum.has(now.data.member_id):
        return Decision(3, Action.SET_ASIDE, f"a quorum answers and {now.data.member_id:x} is not among its members")
    return None


def _row_4_data(now: Situation) -> Decision | None:
    if now.data is None:
        return None
    return Decision(4, Action.START, f"there is data of {now.data.member_id:x}")


def _row_9_given_up(now: Situation) -> Decision | None:
    # One that has put its disk down is waited for by all that form the cluster with it.
    forms = isinstance(now.record, Record) and now.record.state is State.FORMING and now.joined is Mark.OURS
    if not now.given_up or forms:
        return None
    return Decision(9, Action.WAIT, f"no data, and the stack has no {now.member} any more: its machine is to be ended")


def _row_5_no_record(now: Situation) -> Decision | None:
    if now.record is None:
        return Decision(5, Action.CREATE_RECORD, "no data and no record: a new cluster")
    if isinstance(now.record, Unreadable) or now.record.begun or now.stack is None:
        return None
    if not (gone := now.record.members.keys() - now.stack):
        return None
    why = f"the cluster has not begun, and waits for {', '.join(sorted(gone))}, which the stack has no more"
    return Decision(5, Action.CREATE_RECORD, why)


def _row_6_forming(now: Situation) -> Decision | None:
    record = now.record
    if not isinstance(record, Record) or record.state is not State.FORMING or now.joined is Mark.SPENT:
        return None
    if record.members.get(now.member) != now.peer_url:
        return None
    return Decision(6, Action.FORM, f"generation {record.generation} is forming, and this member has no data of it")


def _row_7_in_the_list(now: Situation) -> Decision | None:
    old = now.quorum.at(now.peer_url) if now.quorum else None
    if now.quorum is None or old is None:
        return None
    if not now.quorum.survives_removal(old.member_id):
        return Decision(7, Action.WAIT, f"removing {old.member_id:x} would leave the others without quorum")
    return Decision(
        7, Action.REPLACE, f"a quorum answers and lists this member as {old.member_id:x}, whose disk is gone"
    )


def _row_8_not_in_the_list(now: Situation) -> Decision | None:
    if now.quorum is None:
        return None
    return Decision(8, Action.JOIN, "a quorum answers and does not list this member")


def _row_9_refuse(now: Situation) -> Decision | None:
    return Decision(9, Action.REFUSE, NO_QUORUM)


ROWS: Final[tuple[Callable[[Situation], Decision | None], ...]] = (
    _row_1_restore,
    _row_2_unreadable,
    _row_3_outdated,
    _row_4_data,
    _row_9_given_up,
    _row_5_no_record,
    _row_6_forming,
    _row_7_in_the_list,
    _row_8_not_in_the_list,
    _row_9_refuse,
)
