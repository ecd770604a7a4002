"""Decide how a host takes part in the store's etcd, and when the store may be founded again. Does no I/O.

These rules keep two stores from having a quorum at the same time:

1. A host never founds a store by itself. Only the workstation does, and always for all member hosts.
2. A host runs at most one member. A host that has lost its data joins as a learner under a new ID.
3. A store for several hosts never shrinks to one voter, so one host alone has no quorum.
4. The store is founded again only if at most one of its hosts is out of reach. The others first stop their members.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from enum import Enum, auto


@dataclass(frozen=True)
class Member:
    id: int
    address: str
    learner: bool = False


@dataclass(frozen=True)
class Situation:
    address: str
    member_id: int | None
    """ID of the member that this host can run, or None if the host has no usable data."""
    members: tuple[Member, ...] | None
    """The member list that a quorum has just confirmed, or None if no quorum responds."""
    wanted: frozenset[str]
    """Addresses of the hosts that should run a member."""
    keeps_crashing: bool = False


class Action(Enum):
    NONE = auto()
    SET_ASIDE = auto()
    ADD_LEARNER = auto()
    PROMOTE = auto()
    REMOVE = auto()


@dataclass(frozen=True)
class Decision:
    action: Action
    member: Member | None = None


def decide(situation: Situation) -> Decision:
    """Return the next change. Apart from that, a host runs its member whenever it has one."""
    members = situation.members
    if members is None:
        return Decision(Action.NONE)
    if situation.member_id is None:
        return _join(situation, members)
    own = next((member for member in members if member.id == situation.member_id), None)
    if own is None or (situation.keeps_crashing and _may_remove(own, situation)):
        return Decision(Action.SET_ASIDE)
    if own.address not in situation.wanted:
        return Decision(Action.NONE)
    if own.learner:
        return Decision(Action.PROMOTE, own)
    removable = (member for member in members if member.address not in situation.wanted)
    obsolete = next((member for member in removable if _may_remove(member, situation)), None)
    return Decision(Action.REMOVE, obsolete) if obsolete else Decision(Action.NONE)


def _join(situation: Situation, members: tuple[Member, ...]) -> Decision:
    if situation.address not in situation.wanted:
        return Decision(Action.NONE)
    lost = next((member for member in members if member.address == situation.address), None)
    if lost is None:
        return Decision(Action.ADD_LEARNER)
    return Decision(Action.REMOVE, lost) if _may_remove(lost, situation) else Decision(Action.NONE)


def _may_remove(member: Member, situation: Situation) -> bool:
    return member.learner or sum(not other.learner for other in situation.members or ()) > 2


def refounding_error(wanted: Collection[str], reached: Mapping[str, Collection[str] | None]) -> str | None:
    """Return why the store must not be founded again, or None if that is safe.

    Args:
        wanted: Addresses of the hosts that should run a member.
        reached: Maps the address of each host that responds to the voters that it last knew. The value is None for a
            host without data.
    """
    known = [set(voters) for voters in reached.values() if voters is not None]
    if not known:
        return "no reachable host has any data of the store"
    absent = set(wanted).union(*known) - reached.keys()
    if len(absent) > 1 or any(voters <= absent for voters in known):
        return f"these hosts cannot be reached, and may still run the cluster: {', '.join(sorted(absent))}"
    return None
