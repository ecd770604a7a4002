"""Where the agent asks masters for a balancer, the verdict is HAProxy's."""

from kube_ha.node.balancers.active_checks import BackendHealth, DisconnectSchedule
from kube_ha.node.balancers.dead_sessions import BACKOFF_SECONDS, FINISH_MILLISECONDS, RETURN_MILLISECONDS
from kube_ha.node.health import FRONT

MASTERS = ("a", "b", "c")


def heard(*answers: bool) -> BackendHealth:
    verdict = BackendHealth()
    for answer in answers:
        verdict.record(answer)
    return verdict


def test_a_master_is_down_after_as_many_failures_in_a_row_as_haproxy_takes_and_up_again_likewise() -> None:
    well, wrong = [True], [False]
    assert not BackendHealth().up
    assert heard(True).up
    assert heard(*well, *wrong * (FRONT.fall - 1)).up
    assert heard(*well, *wrong * (FRONT.fall - 1), True, False).up, "not in a row"
    assert not heard(*well, *wrong * FRONT.fall).up
    assert not heard(*wrong, *well * (FRONT.rise - 1)).up
    assert heard(*wrong, *well * FRONT.rise).up


def test_a_master_is_asked_sooner_while_the_verdict_is_in_doubt() -> None:
    assert heard(True).pause_seconds == FRONT.inter / 1000
    assert heard(True, False).pause_seconds == FRONT.fastinter / 1000
    assert heard(False).pause_seconds == FRONT.downinter / 1000


def test_a_master_without_a_leader_is_down_though_it_says_that_it_is_ready() -> None:
    verdict = heard(True)
    verdict.leaderless = True
    assert not verdict.up


def test_only_a_master_that_takes_connections_and_has_a_leader_gets_time_for_its_requests() -> None:
    leaderless = heard(False)
    leaderless.leaderless = True
    assert [heard(False).alive, heard(False, None).alive, leaderless.alive] == [True, False, False]
    endings, finish = DisconnectSchedule(), FINISH_MILLISECONDS / 1000
    assert endings.due(MASTERS, ["a"], 10, alive=["b"]) == ["c"]
    assert endings.due(MASTERS, ["a", "c"], 10 + 0.9 * finish, alive=["b"]) == []
    assert endings.due(MASTERS, ["a", "c"], 10 + 1.1 * finish, alive=["b"]) == ["b"]


def test_connections_to_a_busy_master_end_once_and_then_ever_more_rarely() -> None:
    endings = DisconnectSchedule()
    ended = [second for second in range(100) if endings.due(MASTERS, ["a", "b"], float(second))]
    assert ended == [0, 1, BACKOFF_SECONDS, BACKOFF_SECONDS + 1, 3 * BACKOFF_SECONDS, 3 * BACKOFF_SECONDS + 1,
                     7 * BACKOFF_SECONDS, 7 * BACKOFF_SECONDS + 1]  # fmt: skip


def test_no_connection_ends_where_no_master_is_up_nor_while_the_others_may_follow_the_first() -> None:
    endings, soon = DisconnectSchedule(), RETURN_MILLISECONDS / 1000
    assert endings.due(MASTERS, [], 10) == []
    assert endings.due(MASTERS, ["a"], 10 + 0.9 * soon) == []
    assert endings.due(MASTERS, ["a"], 10 + 1.1 * soon) == ["b", "c"]
