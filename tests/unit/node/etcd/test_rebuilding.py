"""A damaged member is rebuilt only if the others have quorum, and its alarm is cleared before it rejoins."""

import json
import time
from pathlib import Path

import pytest

from kube_ha.node.base.cloud import CloudError
from kube_ha.node.base.step import Context, NotYetError
from kube_ha.node.base.systemd import written_after
from kube_ha.node.etcd import health
from kube_ha.node.etcd.client.etcdctl import Etcdctl, ListedMember, MemberList
from kube_ha.node.etcd.cluster import EtcdCluster
from kube_ha.node.etcd.etcd import client_url
from kube_ha.node.etcd.joining import Joining
from kube_ha.node.etcd.lock import ClusterLock
from kube_ha.node.etcd.member import Etcd, cluster, joining
from kube_ha.node.etcd.record import Keys, Record, State, peer_url
from kube_ha.node.etcd.repair import Repair
from tests.support.agent.fixtures import ME, OTHER, THIRD, idle_member
from tests.support.agent.processes import Processes

PEERS = (ME, OTHER, THIRD)
RECORD = Record(
    generation=1, token="t", members={peer.name: peer_url(peer.address) for peer in PEERS}, state=State.FORMED  # noqa: S106
)  # fmt: skip
OWN_ID = RECORD.member_id(ME.name)


@pytest.fixture
def damaged(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Context:
    """A member with data, whose peers have quorum."""
    context = idle_member(tmp_path)
    log = context.paths.etcd_volume / f"u1-1-{OWN_ID:x}" / "member/wal/0.wal"
    log.parent.mkdir(parents=True)
    log.touch()
    context.cloud.put(Keys("u1").record, RECORD.encode())
    listed = tuple(
        ListedMember(RECORD.member_id(peer.name), peer.name, (peer_url(peer.address),), learner=False) for peer in PEERS
    )
    monkeypatch.setattr(EtcdCluster, "_list", lambda self, endpoint: MemberList(RECORD.cluster_id, listed))
    monkeypatch.setattr(health, "responds_ok", lambda url, timeout: ME.address not in url)
    return context


@pytest.fixture
def done(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The operations performed on etcd, in order."""
    operations: list[str] = []

    monkeypatch.setattr(
        Etcdctl, "disarm", lambda _, endpoints: operations.append(f"disarmed at {', '.join(endpoints)}")
    )
    monkeypatch.setattr(Joining, "settle", lambda self: operations.append("settled"))
    return operations


def test_alarm_is_cleared_through_a_remaining_member(damaged: Context, done: list[str]) -> None:
    Repair(joining).rebuild(damaged, cluster(damaged), "crc mismatch")
    cleared, settled = done
    assert cleared in {f"disarmed at {client_url(peer.address)}" for peer in (OTHER, THIRD)}
    assert settled == "settled"
    assert list((damaged.paths.etcd_volume / "set-aside").iterdir()), "nothing is deleted"


class Journal(Processes):
    """Fake journal with etcd's output."""

    def __init__(self, log: Path) -> None:
        super().__init__(log)
        self.entries: list[str] = []

    def says(self, message: str | list[int]) -> None:
        entry = {"__MONOTONIC_TIMESTAMP": str(int(time.monotonic() * 1e6)), "MESSAGE": message}
        self.entries.append(json.dumps(entry))

    def output_end(self, unit: str, since: float) -> str:
        return written_after("\n".join(self.entries), since)


def test_only_new_crash_output_triggers_a_rebuild_even_if_the_clock_goes_back(
    damaged: Context, done: list[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    journal = Journal(tmp_path / "log")
    damaged.services, repair = journal, Repair(joining)
    journal.says("panic: page 3 already freed")
    repair.handle_crash(damaged, cluster(damaged))
    assert done[-1:] == ["settled"]
    done.clear()
    repair.handle_crash(damaged, cluster(damaged))
    assert done == []
    new = damaged.paths.etcd_volume / f"u1-1-{OWN_ID:x}" / "member/wal/0.wal"
    new.parent.mkdir(parents=True)
    new.touch()
    hour_ago = time.time() - 3600
    monkeypatch.setattr(time, "time", lambda: hour_ago)
    journal.says(list(b"\x1b[31mpanic: page 4 already freed"))
    repair.handle_crash(damaged, cluster(damaged))
    assert done[-1:] == ["settled"]


def test_data_is_kept_if_the_other_members_have_no_quorum(
    damaged: Context, done: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(health, "responds_ok", lambda url, timeout: OTHER.address in url)
    with pytest.raises(NotYetError, match="until the other members have quorum without it"):
        Repair(joining).rebuild(damaged, cluster(damaged), "crc mismatch")
    assert done == []
    assert not (damaged.paths.etcd_volume / "set-aside").exists()


def test_lock_whose_release_failed_is_released_at_the_next_tick(
    damaged: Context, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(health, "responds_ok", lambda url, timeout: True)
    step = Etcd()
    step.tick(damaged)
    with pytest.raises(CloudError), damaged.lock.hold("repair", 180):
        damaged.cloud.down = True  # type: ignore[attr-defined]
    damaged.cloud.down = False  # type: ignore[attr-defined]
    step.tick(damaged)
    ClusterLock(damaged.cloud, Keys("u1").lock, OTHER.name).acquire("membership", 60)


def test_learner_is_promoted_before_alarms_are_handled(damaged: Context, monkeypatch: pytest.MonkeyPatch) -> None:
    """A learner cannot list alarms, compact or defragment, and the other members wait for it to free space."""
    calls: list[str] = []
    monkeypatch.setattr(health, "responds_ok", lambda url, timeout: not url.endswith("/health"))
    monkeypatch.setattr(Joining, "promote_if_learner", lambda self: calls.append("promoted"))
    monkeypatch.setattr(Repair, "handle_alarms", lambda self, context, etcd: calls.append("alarms") or "an alarm")
    assert Etcd().tick(damaged) == "an alarm"
    assert calls == ["promoted", "alarms"]
