"""The agent's health checks for a load balancer follow the same rules as HAProxy's."""

import pytest

from kube_ha.node.balancers.active_checks import BackendHealth, DisconnectSchedule
from kube_ha.node.balancers.dead_sessions import BACKOFF_SECONDS, FINISH_MILLISECONDS, RETURN_MILLISECONDS
from kube_ha.node.base.timeouts import FRONT

MASTERS = ("a", "b", "c")


def health_after(*answers: bool) -> BackendHealth:
    health = BackendHealth()
    for result in answers:
        health.record(result)
    return health


def test_backend_state_follows_haproxy_rise_and_fall_thresholds() -> None:
    passed, failed = [True], [False]
    assert not BackendHealth().up
    assert health_after(True).up
    assert health_after(*passed, *failed * (FRONT.fall - 1)).up
    assert health_after(*passed, *failed * (FRONT.fall - 1), True, False).up, "not in a row"
    assert not health_after(*passed, *failed * FRONT.fall).up
    assert not health_after(*failed, *passed * (FRONT.rise - 1)).up
    assert health_after(*failed, *passed * FRONT.rise).up


def test_check_interval_depends_on_the_backend_state() -> None:
    assert health_after(True).pause_seconds == FRONT.inter / 1000
    assert health_after(True, False).pause_seconds == FRONT.fastinter / 1000
    assert health_after(False).pause_seconds == FRONT.downinter / 1000


def test_ready_backend_without_an_etcd_leader_is_down() -> None:
    health = health_after(True)
    health.leaderless = True
    assert not health.up


def test_only_a_reachable_backend_with_a_leader_gets_time_to_drain() -> None:
    leaderless = health_after(False)
    leaderless.leaderless = True
    assert [health_after(False).alive, health_after(False, None).alive, leaderless.alive] == [True, False, False]
    schedule, finish = DisconnectSchedule(), FINISH_MILLISECONDS / 1000
    assert schedule.due(MASTERS, ["a"], 10, alive=["b"]) == ["c"]
    assert schedule.due(MASTERS, ["a", "c"], 10 + 0.9 * finish, alive=["b"]) == []
    assert schedule.due(MASTERS, ["a", "c"], 10 + 1.1 * finish, alive=["b"]) == ["b"]


def test_disconnects_from_a_busy_backend_back_off() -> None:
    schedule = DisconnectSchedule()
    ended = [second for second in range(100) if schedule.due(MASTERS, ["a", "b"], float(second))]
    assert ended == [0, 1, BACKOFF_SECONDS, BACKOFF_SECONDS + 1, 3 * BACKOFF_SECONDS, 3 * BACKOFF_SECONDS + 1,
                     7 * BACKOFF_SECONDS, 7 * BACKOFF_SECONDS + 1]  # fmt: skip


def test_back_off_does_not_grow_while_a_backend_has_no_clients():
    schedule = DisconnectSchedule(has_clients=lambda _: False)
    ended = [second for second in range(0, 100, 2) if schedule.due(MASTERS, ["a", "b"], second)]
    assert ended == list(range(0, 100, BACKOFF_SECONDS))


def test_no_disconnects_while_all_backends_are_down_or_just_returning() -> None:
    schedule, soon = DisconnectSchedule(), RETURN_MILLISECONDS / 1000
    assert schedule.due(MASTERS, [], 10) == []
    assert schedule.due(MASTERS, ["a"], 10 + 0.9 * soon) == []
    assert schedule.due(MASTERS, ["a"], 10 + 1.1 * soon) == ["b", "c"]


@pytest.mark.parametrize(("state", "seconds"), [("waits_for_etcd", 6), ("is_busy", 121)])
def test_slow_node_keeps_its_connections_longer(state, seconds):
    health = BackendHealth()
    setattr(health, state, True)
    schedule = DisconnectSchedule(lambda _: health.extra_seconds)
    assert [schedule.due("ab", "b", now, "ab") for now in (0, seconds - 0.1, seconds)] == [[], [], ["a"]]
