"""Members that start at once compare their data in turn: those that wait for each other's answers wait 6 s for each."""

import threading
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from kube_ha.node.agent.etcd import cluster as etcd_cluster
from kube_ha.node.agent.etcd.cluster import LIVENESS_PATH, SERVING_PATH, TURN_SECONDS, EtcdCluster
from kube_ha.node.agent.etcd.member import cluster
from kube_ha.node.boot.machine import Peer
from kube_ha.node.etcd.etcd import metrics_url
from tests.support.agent.fixtures import ME, OTHER, THIRD, document, idle_member

MEMBERS = FIRST, SECOND, LAST = ME, OTHER, THIRD


@pytest.fixture(autouse=True)
def fake_clock(monkeypatch):
    clock = SimpleNamespace(now=0.0, monotonic=lambda: clock.now)
    clock.sleep = lambda seconds: setattr(clock, "now", clock.now + seconds)
    monkeypatch.setattr(etcd_cluster, "time", clock)


def seconds_waited(folder: Path, member: Peer, answers: Callable[[str], bool]) -> float:
    """How long a member waits for its turn."""
    context = idle_member(folder)
    context.machine = document(member.name, (ME, OTHER, THIRD))
    made: EtcdCluster = replace(cluster(context), fetch_health=answers)
    begun = etcd_cluster.time.monotonic()
    made._await_turn()
    return etcd_cluster.time.monotonic() - begun


def nobody(url: str) -> bool:
    return False


def test_the_first_waits_for_nobody_and_each_other_for_a_turn_of_all_before_it(tmp_path: Path) -> None:
    waited = [seconds_waited(tmp_path, member, nobody) for member in MEMBERS]
    assert waited[0] < TURN_SECONDS
    assert waited[1] >= TURN_SECONDS
    assert waited[2] >= 2 * TURN_SECONDS


@pytest.mark.parametrize(("member", "before"), [(SECOND, FIRST), (LAST, SECOND)])
def test_a_turn_ends_when_the_one_before_has_compared_its_data(tmp_path: Path, member: Peer, before: Peer) -> None:
    assert (
        seconds_waited(tmp_path, member, lambda url: url == metrics_url(before.address, LIVENESS_PATH)) < TURN_SECONDS
    )


def test_the_last_does_not_take_the_first_for_the_one_before(tmp_path: Path) -> None:
    waited = seconds_waited(tmp_path, LAST, lambda url: url == metrics_url(FIRST.address, LIVENESS_PATH))
    assert waited >= 2 * TURN_SECONDS


def test_nobody_waits_where_a_quorum_serves_though_the_one_before_is_away(tmp_path: Path) -> None:
    assert seconds_waited(tmp_path, LAST, lambda url: url == metrics_url(FIRST.address, SERVING_PATH)) < TURN_SECONDS


def test_a_member_that_hangs_does_not_keep_others_from_being_heard(tmp_path: Path) -> None:
    released, returned = threading.Event(), threading.Event()

    def answers(url: str) -> bool:
        if url == metrics_url(FIRST.address, SERVING_PATH):
            released.wait(60)
            returned.set()
        return url == metrics_url(SECOND.address, LIVENESS_PATH)

    assert seconds_waited(tmp_path, LAST, answers) == 0
    assert not returned.is_set()
    released.set()
