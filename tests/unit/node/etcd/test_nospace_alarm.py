"""After a NOSPACE alarm, members free space in turn, the leader last. The alarm is cleared when all have space."""

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from kube_ha.node.base.machine import Peer
from kube_ha.node.etcd import defragmentation, repair
from kube_ha.node.etcd.client.etcdctl import Alarm, AlarmKind
from kube_ha.node.etcd.defragmentation import Size
from kube_ha.node.etcd.lock import ClusterLock, LockedError
from kube_ha.node.etcd.record import Keys
from kube_ha.node.etcd.repair import FULL_SHARE, Repair
from kube_ha.node.overload.budget import MIB, Budget
from tests.support.agent.fixtures import ME, OTHER, THIRD, idle_member

QUOTA = 1000
FULL, ROOM = QUOTA * FULL_SHARE + 1, QUOTA * FULL_SHARE
OWN_ID = 11


class Member:
    """Fake `EtcdCluster` of a member with a NOSPACE alarm. It records operations in order."""

    budget = Budget(2048)

    def __init__(self, sizes: dict[str, Size], live_bytes: float) -> None:
        self.etcdctl = self
        self.etcd = SimpleNamespace(members=(ME, OTHER, THIRD), quota_bytes=QUOTA)
        self.done: list[str] = []
        self._sizes, self._live = sizes, live_bytes

    def alarms(self, endpoints: object) -> tuple[Alarm, ...]:
        return (Alarm(OWN_ID, AlarmKind.NOSPACE),)

    def status(self, endpoint: str) -> Any:
        return SimpleNamespace(member_id=OWN_ID, revision=70)

    def compact(self, endpoint: str, revision: int) -> None:
        self.done.append(f"compacted to {revision}")

    def refresh_sizes(self, endpoint: str) -> None:
        self._sizes[ME.address] = replace(self._sizes[ME.address], used_bytes=self._live)

    def defragment(self, endpoint: str) -> None:
        self.done.append("defragmented")
        self._sizes[ME.address] = Size(self._live, self._live, self._sizes[ME.address].leader)

    def disarm(self, endpoints: object) -> None:
        self.done.append("alarm cleared")


class World:
    """A cluster with a NOSPACE alarm. By default only this member's database is full, and only of history."""

    def __init__(self, folder: Path, patch: pytest.MonkeyPatch) -> None:
        self.context = idle_member(folder)
        self.sizes = {peer.address: Size(ROOM, 10, leader=False) for peer in (ME, OTHER, THIRD)}
        self.sizes[ME.address] = Size(FULL, 10, leader=False)
        self.live_bytes = 10.0
        self.repair = Repair(None)
        self.done: list[str] = []
        for module in (repair, defragmentation):
            patch.setattr(module, "database_size", lambda address: self.sizes[address])
        patch.setattr(defragmentation, "is_live", lambda address: True)
        patch.setattr(repair, "hand_over", lambda etcdctl, endpoint: etcdctl.done.append("handed over"))

    def answer(self) -> str:
        """Handle the alarm once and return the status message."""
        member: Any = Member(self.sizes, self.live_bytes)
        self.done = member.done
        return self.repair.handle_alarms(self.context, member)


@pytest.fixture
def world(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> World:
    return World(tmp_path, monkeypatch)


@pytest.mark.parametrize(
    ("full", "leader", "message", "done"),
    [
        ([ME], OTHER, "has free space again", ["compacted to 70", "defragmented", "alarm cleared"]),
        ([ME, OTHER], ME, "waits for the other members to free space first", ["compacted to 70"]),
        ([ME], ME, "has free space again", ["compacted to 70", "handed over", "defragmented", "alarm cleared"]),
        ([ME, OTHER], OTHER, "waits for the other members to free space too", ["compacted to 70", "defragmented"]),
        ([], OTHER, "has free space again", ["alarm cleared"]),
    ],
    ids=[
        "compaction precedes defragmentation", "the leader waits until the followers have room",
        "the leader transfers leadership first", "the alarm stays while another member is full",
        "a member with free space only clears the alarm",
    ],
)  # fmt: skip
def test_space_is_freed_in_order(world: World, full: list[Peer], leader: Peer, message: str, done: list[str]) -> None:
    world.sizes = {
        peer.address: Size(FULL if peer in full else ROOM, 10, peer == leader) for peer in (ME, OTHER, THIRD)
    }
    assert message in world.answer()
    assert world.done == done


def test_alarm_stays_while_live_data_fills_the_database(world: World) -> None:
    world.live_bytes = FULL
    assert "in use after compaction. Delete objects" in world.answer()
    assert world.done == ["compacted to 70"], "a defragmentation would block the member, and free nothing"
    world.answer()
    assert not world.done


def test_alarm_stays_until_every_member_has_the_larger_quota(world: World) -> None:
    world.sizes = dict.fromkeys(world.sizes, Size(FULL, FULL, leader=False, quota_bytes=2 * QUOTA))
    assert "has free space again" in world.answer()
    world.sizes[THIRD.address] = Size(FULL, FULL, leader=False, quota_bytes=QUOTA)
    assert "waits for the other members" in world.answer()


def test_no_space_is_freed_while_another_member_holds_the_lock(world: World) -> None:
    ClusterLock(world.context.cloud, Keys("u1").lock, OTHER.name).acquire("making room in etcd", 60)
    with pytest.raises(LockedError):
        world.answer()
    assert world.done == ["compacted to 70"]


@pytest.mark.parametrize(("keys", "fits"), [(1000, False), (100_000, True)])
def test_defragmentation_must_fit_into_etcds_memory(world, keys, fits):
    world.live_bytes = 900 * MIB
    world.sizes[ME.address] = Size(1024 * MIB, 0, leader=False, quota_bytes=1024 * MIB, keys=keys)
    world.answer()
    assert ("defragmented" in world.done) is fits
