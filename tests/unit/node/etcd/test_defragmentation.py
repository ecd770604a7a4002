"""Defragmentation blocks a member for seconds, so members take turns, and the leader transfers leadership first."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from kube_ha.node.base.machine import Peer
from kube_ha.node.etcd import defragmentation
from kube_ha.node.etcd.client.etcdctl import EtcdctlError
from kube_ha.node.etcd.defragmentation import MINIMUM_BYTES, USED_SHARE, Defragmentation, Size, parse
from kube_ha.node.etcd.lock import ClusterLock, LockedError
from kube_ha.node.etcd.record import Keys
from kube_ha.node.overload.budget import Budget
from tests.support.agent.fixtures import ME, OTHER, THIRD, idle_member

LARGE = MINIMUM_BYTES * 4


class World:
    """A member, with the database sizes of all members under the test's control."""

    def __init__(self, folder: Path, patch: pytest.MonkeyPatch) -> None:
        self.context = idle_member(folder)
        self.sizes = {peer.address: size(fragmented=False) for peer in (ME, OTHER, THIRD)}
        self.done: list[str] = []
        self.member = Mock(me=ME, budget=Budget(8192))
        self.member.etcdctl.defragment = lambda endpoint: self.done.append("defragmented")
        patch.setattr(defragmentation, "database_size", lambda address: self.sizes[address])
        patch.setattr(defragmentation, "CHECK_SECONDS", -1)
        patch.setattr(defragmentation, "hand_over", self._hand_over)
        patch.setattr(defragmentation, "is_live", lambda address: True)

    def look(self) -> list[str]:
        """Run one tick and return the actions taken."""
        Defragmentation().tick(self.context, self.member, self.context.lock)
        return self.done

    def _hand_over(self, etcdctl: object, endpoint: str) -> str:
        self.done.append("handed over")
        return "member-2 is the new leader"


@pytest.fixture
def world(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> World:
    return World(tmp_path, monkeypatch)


def size(*, fragmented: bool, leader: bool = False) -> Size:
    return Size(LARGE, LARGE * USED_SHARE + (-1 if fragmented else 1), leader)


@pytest.mark.parametrize(
    ("fragmented", "leader", "done"),
    [
        pytest.param([], OTHER, [], id="an unfragmented member is skipped"),
        pytest.param([ME], OTHER, ["defragmented"], id="a follower is defragmented"),
        pytest.param([ME, THIRD], ME, [], id="the leader waits for every follower"),
        pytest.param([ME], ME, ["handed over", "defragmented"], id="the leader transfers leadership first"),
    ],
)
def test_members_defragment_in_order_and_release_the_lock(
    world: World, fragmented: list[Peer], leader: Peer, done: list[str]
) -> None:
    world.sizes = {
        peer.address: size(fragmented=peer in fragmented, leader=peer == leader) for peer in (ME, OTHER, THIRD)
    }
    assert world.look() == done
    ClusterLock(world.context.cloud, Keys("u1").lock, OTHER.name).acquire("membership", 60)


def test_no_defragmentation_while_another_member_holds_the_lock(world: World) -> None:
    world.sizes[ME.address] = size(fragmented=True)
    ClusterLock(world.context.cloud, Keys("u1").lock, OTHER.name).acquire("defragmentation", 60)
    assert world.look() == []


def test_lock_is_held_until_the_member_responds_again(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    """etcd continues to defragment after the client has timed out."""
    world.sizes[ME.address] = size(fragmented=True)
    answers = [True, False, False]

    def lives(address: str) -> bool:
        with pytest.raises(LockedError, match="defragmentation"):
            ClusterLock(world.context.cloud, Keys("u1").lock, OTHER.name).acquire("defragmentation", 60)
        return answers.pop()

    monkeypatch.setattr(defragmentation, "is_live", lives)
    monkeypatch.setattr("kube_ha.node.etcd.defragmentation.time.sleep", lambda seconds: None)
    world.member.etcdctl.defragment = Mock(side_effect=EtcdctlError("no answer within 123 s"))
    with pytest.raises(EtcdctlError):
        world.look()
    assert answers == []
    ClusterLock(world.context.cloud, Keys("u1").lock, OTHER.name).acquire("defragmentation", 60)


def test_database_is_fragmented_when_large_and_mostly_free() -> None:
    assert Size(MINIMUM_BYTES + 1, (MINIMUM_BYTES + 1) * USED_SHARE - 1, leader=False).fragmented
    assert not Size(MINIMUM_BYTES, 0, leader=False).fragmented
    assert not Size(LARGE, LARGE * USED_SHARE, leader=False).fragmented


def test_sizes_and_leadership_are_parsed_from_etcd_metrics() -> None:
    lines = """\
# TYPE etcd_mvcc_db_total_size_in_bytes gauge
etcd_mvcc_db_total_size_in_bytes 4.096e+06
etcd_mvcc_db_total_size_in_use_in_bytes 1.2e+06
etcd_server_is_leader 1
etcd_server_is_learner 0
"""
    assert parse(lines.splitlines()) == Size(4_096_000, 1_200_000, leader=True)
    assert parse(()) == Size(0, 0, leader=False)
