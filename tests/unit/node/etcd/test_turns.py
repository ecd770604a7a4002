"""Members that start together run etcd's data check in turn. Otherwise each would wait 6 s for each peer."""

import threading
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from kube_ha.node.base.machine import Peer
from kube_ha.node.etcd import cluster as etcd_cluster
from kube_ha.node.etcd.cluster import TURN_SECONDS, EtcdCluster
from kube_ha.node.etcd.etcd import metrics_url
from kube_ha.node.etcd.health import Level
from kube_ha.node.etcd.member import cluster
from tests.support.agent.fixtures import ME, OTHER, THIRD, document, idle_member

MEMBERS = FIRST, SECOND, LAST = ME, OTHER, THIRD


@pytest.fixture(autouse=True)
def fake_clock(monkeypatch):
    clock = SimpleNamespace(now=0.0, monotonic=lambda: clock.now)
    clock.sleep = lambda seconds: setattr(clock, "now", clock.now + seconds)
    monkeypatch.setattr(etcd_cluster, "time", clock)


def seconds_waited(folder: Path, member: Peer, answers: Callable[[str], bool]) -> float:
    """Return how long a member waits for its turn."""
    context = idle_member(folder)
    context.machine = document(member.name, (ME, OTHER, THIRD))
    etcd: EtcdCluster = replace(cluster(context), fetch_health=answers)
    start = etcd_cluster.time.monotonic()
    etcd._await_turn()
    return etcd_cluster.time.monotonic() - start


def never_responds(url: str) -> bool:
    return False


def test_member_waits_one_turn_for_each_earlier_member(tmp_path: Path) -> None:
    waited = [seconds_waited(tmp_path, member, never_responds) for member in MEMBERS]
    assert waited[0] < TURN_SECONDS
    assert waited[1] >= TURN_SECONDS
    assert waited[2] >= 2 * TURN_SECONDS


@pytest.mark.parametrize(("member", "before"), [(SECOND, FIRST), (LAST, SECOND)])
def test_wait_ends_when_the_previous_member_is_live(tmp_path: Path, member: Peer, before: Peer) -> None:
    assert seconds_waited(tmp_path, member, lambda url: url == metrics_url(before.address, Level.LIVE)) < TURN_SECONDS


def test_last_member_keeps_waiting_if_only_the_first_is_live(tmp_path: Path) -> None:
    waited = seconds_waited(tmp_path, LAST, lambda url: url == metrics_url(FIRST.address, Level.LIVE))
    assert waited >= 2 * TURN_SECONDS


def test_member_does_not_wait_if_a_quorum_already_serves(tmp_path: Path) -> None:
    assert seconds_waited(tmp_path, LAST, lambda url: url == metrics_url(FIRST.address, Level.SERVING)) < TURN_SECONDS


def test_hanging_member_does_not_block_checks_of_the_others(tmp_path: Path) -> None:
    released, returned = threading.Event(), threading.Event()

    def answers(url: str) -> bool:
        if url == metrics_url(FIRST.address, Level.SERVING):
            released.wait(60)
            returned.set()
        return url == metrics_url(SECOND.address, Level.LIVE)

    assert seconds_waited(tmp_path, LAST, answers) == 0
    assert not returned.is_set()
    released.set()
