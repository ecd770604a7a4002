"""A master is left out while its member has no leader, and not because of an election."""

from collections.abc import Callable
from pathlib import Path

from hypothesis import given
from hypothesis import strategies as st

from kube_ha.node.agent.etcd.leader_check import (
    LEADERLESS_SECONDS,
    ROUND_SECONDS,
    STALE_SECONDS,
    TIMEOUT_SECONDS,
    LeaderCheck,
    LeaderHistory,
    LeaderStatus,
    Watch,
)
from kube_ha.node.boot.machine import Role
from kube_ha.node.health import LEADER_CHECK_MILLISECONDS
from tests.support.agent.fixtures import ME, OTHER, document, idle_member
from tests.support.agent.leader_check import LED, NO_LEADER, NONE, Asked, clock, states
from tests.support.rendering.fixtures import with_kubernetes

__all__ = ["clock"]

LONGEST_ELECTION = 0.8
"""Two election timeouts of 0.4 s after the last heartbeat, for the first who asks for votes."""


def after(*answers: tuple[float, LeaderStatus]) -> LeaderHistory:
    knowledge = LeaderHistory()
    for at, answer in answers:
        knowledge.record(answer, at)
    return knowledge


def test_a_member_that_was_never_led_is_not_without_a_leader() -> None:
    assert not after((0, NO_LEADER), (9, NO_LEADER)).leaderless(9)


def test_a_member_that_hangs_is_not_without_a_leader() -> None:
    """The passthrough leads elsewhere."""
    assert not after((0, LED), (0.5, NONE), (2, NONE)).leaderless(2)


def test_a_member_that_ended_without_a_leader_is_soon_not_spoken_of_any_more() -> None:
    knowledge = after((0, LED), (2, NO_LEADER), (2.5, NONE))
    assert knowledge.leaderless(2 + STALE_SECONDS * 0.9)
    assert not knowledge.leaderless(2 + STALE_SECONDS)


@given(st.lists(st.tuples(st.floats(0.05, 0.4), st.sampled_from(list(LeaderStatus))), max_size=40))
def test_only_who_said_no_last_and_not_yes_for_a_while_is_without_a_leader(
    pauses: list[tuple[float, LeaderStatus]],
) -> None:
    now, heard = 0.0, []
    for pause, answer in pauses:
        now += pause
        heard.append((now, answer))
    said = [(at, answer) for at, answer in heard if answer is not NONE]
    led = [at for at, answer in said if answer is LED]
    expected = bool(led) and said[-1][1] is NO_LEADER and now - led[-1] >= LEADERLESS_SECONDS
    assert after(*heard).leaderless(now) == (expected and now - said[-1][0] < STALE_SECONDS)


def test_a_leader_that_is_cut_from_the_others_is_out_within_a_second_and_a_half() -> None:
    """It takes itself for one for 0.8 s at most; then it says no to the next question, and the others nothing."""
    until_no = LONGEST_ELECTION + ROUND_SECONDS
    seconds = max(until_no, LEADERLESS_SECONDS) + TIMEOUT_SECONDS + LEADER_CHECK_MILLISECONDS / 1000
    assert round(seconds, 2) <= 1.4


def test_an_election_is_over_before_a_follower_is_out() -> None:
    """The others that answer say no and keep it in; those that do not take as long as they may."""
    assert LEADERLESS_SECONDS + TIMEOUT_SECONDS > LONGEST_ELECTION


def test_a_member_without_a_leader_whose_others_are_led_or_silent_is_left_out_until_it_has_one(
    tmp_path: Path, clock: Callable[[float], None]
) -> None:
    for others in ([NONE, NONE], [LED, NONE], [LED, LED]):
        member = Asked(LED, NONE, NO_LEADER, NO_LEADER, NO_LEADER, LED)
        watch = Watch(idle_member(tmp_path), member, [Asked(answer) for answer in others])
        assert states(watch, clock, 0, 0.3, 0.7, 1, 1.2) == ["up", "up", "up", "down", "up"]


def test_an_election_that_takes_long_leaves_no_master_out(tmp_path: Path, clock: Callable[[float], None]) -> None:
    others = Asked(NONE), Asked(NO_LEADER)
    watch = Watch(idle_member(tmp_path), Asked(LED, NO_LEADER), others)
    assert states(watch, clock, 0, 0.5, 1, 2, 3) == ["up"] * 5


def test_a_leader_that_is_there_when_the_others_were_asked_leaves_the_master_in(
    tmp_path: Path, clock: Callable[[float], None]
) -> None:
    watch = Watch(idle_member(tmp_path), Asked(LED, NO_LEADER, LED), [Asked(NONE)])
    assert states(watch, clock, 0, 1) == ["up", "up"]


def test_nobody_else_is_asked_while_all_is_well(tmp_path: Path, clock: Callable[[float], None]) -> None:
    other = Asked(LED)
    states(Watch(idle_member(tmp_path), Asked(LED), [other]), clock, 0, 1, 2)
    assert other.asked == 0


def test_a_watch_that_hangs_itself_soon_says_nothing_bad(tmp_path: Path, clock: Callable[[float], None]) -> None:
    watch = Watch(idle_member(tmp_path), Asked(LED, NO_LEADER), [Asked(NONE)])
    assert states(watch, clock, 0, 1) == ["up", "down"]
    clock(1 + STALE_SECONDS)
    assert watch.state() == b"up\n"


def test_a_master_alone_has_nobody_to_leave_to() -> None:
    assert LeaderCheck().applies(document("master-1", (ME, OTHER), role=Role.MASTER))
    assert not LeaderCheck().applies(document(ME.name, (ME, OTHER)))
    alone = document("master-1", (ME,), role=Role.MASTER)
    assert not LeaderCheck().applies(with_kubernetes(alone, masters=1))
