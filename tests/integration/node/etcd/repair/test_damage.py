"""Detection and repair of corrupt data, full databases and full disks in a real etcd cluster."""

import json
import os
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

import pytest

from kube_ha.node.etcd import defragmentation, repair
from kube_ha.node.etcd.client.etcdctl import AlarmKind
from kube_ha.node.etcd.etcd import UNIT, client_url, metrics_url
from kube_ha.node.etcd.health import responds_ok
from kube_ha.node.etcd.member import cluster
from tests.support.agent.processes import eventually
from tests.support.healing.case import case
from tests.support.healing.damage import (
    MARKER,
    _frequent_checks,
    alter_marker,
    assert_rebuilt,
    compact_and_check_replaced,
    database,
    fill,
    small,
    write_marker,
)
from tests.support.healing.machines import Machines

__all__ = ["_frequent_checks", "small"]

pytestmark = pytest.mark.timeout(240)


def test_member_with_an_altered_value_is_detected_and_rebuilt(three: Machines) -> None:
    name = three.follower()
    before = three.listed(name)[name]
    write_marker(three, name)
    with case(
        three, "three voters, one value differs", "compaction compares hashes", "CORRUPT alarm, rebuilt, cleared"
    ):
        alter_marker(database(three, name))
        eventually(lambda: compact_and_check_replaced(three, name, before), "the member has a new ID")
        assert_rebuilt(three, name, before)
    assert not cluster(three.machines[name]).etcdctl.alarms((client_url(three.machines[name].machine.address),))
    assert three.value("marker", by=name) == MARKER.decode()


def test_member_with_an_unreadable_database_is_rebuilt(three: Machines) -> None:
    name = three.follower()
    before = three.listed(name)[name]
    with case(three, "three voters", "a dead member's database is garbage", "etcd cannot open it, rebuilt"):
        three.die(name)
        database(three, name).write_bytes(os.urandom(1024**2))
        three.boot(name)
        assert_rebuilt(three, name, before)


def test_corruption_without_an_identified_member_is_left_to_the_operator(three: Machines) -> None:
    with case(
        three, "three voters", "CORRUPT without a majority that agrees", "reported, not rebuilt, cleared by hand"
    ):
        before = three.listed("member-1")
        with three.client() as client:
            assert client.raise_alarm(0, AlarmKind.CORRUPT)
        for name in three.names:
            three.await_said(name, "kube-ha restore")
        assert three.listed("member-1") == before
        three.etcdctl("member-1", "alarm", "disarm")
        three.heal()


def test_the_alarm_of_a_removed_member_is_cleared(three: Machines) -> None:
    etcdctl, endpoint = cluster(three.machines["member-1"]).etcdctl, client_url(three.members[0].address)
    with case(three, "three voters", "CORRUPT of a member that was removed", "cleared, writes go on") as writer:
        with three.client() as client:
            assert client.raise_alarm(7, AlarmKind.CORRUPT)
        eventually(lambda: not etcdctl.alarms((endpoint,)), "the alarm is gone")
        served = len(writer.acknowledged)
        eventually(lambda: len(writer.acknowledged) > served, "writes are taken")
        three.heal()


def test_defragmentation_never_runs_on_the_current_leader(three: Machines, monkeypatch: pytest.MonkeyPatch) -> None:
    order: list[bool] = []
    defragment = type(cluster(three.machines["member-1"]).etcdctl).defragment

    def recorded(etcdctl: object, endpoint: str) -> None:
        order.append(three.status(three.leader()).member_id == etcdctl.status(endpoint).member_id)  # type: ignore[attr-defined]
        defragment(etcdctl, endpoint)  # type: ignore[arg-type]

    monkeypatch.setattr("kube_ha.node.etcd.client.etcdctl.Etcdctl.defragment", recorded)
    with three.client() as client:
        # The previous test's alarm takes a moment to clear on all members.
        eventually(lambda: client.put("first", b"x", timeout=10), "writes are taken")
        assert all(client.put(f"bulk{number}", b"x" * 400_000, timeout=10) for number in range(60))
    three.etcdctl("member-1", "del", "--prefix", "bulk")
    three.etcdctl("member-1", "compact", "--physical", str(three.status("member-1").revision))
    with case(three, "three voters, fragmented", "members look at their files", "defragmented, no leader among them"):
        monkeypatch.setattr(defragmentation, "MINIMUM_BYTES", 8 * 1024**2)
        monkeypatch.setattr(defragmentation, "CHECK_SECONDS", 1.0)
        eventually(lambda: len(order) >= 3, "all have been defragmented")
        three.heal()
    assert not any(order)


def test_nospace_alarm_is_resolved_by_compaction_and_defragmentation(small: Machines) -> None:
    with case(
        small, "three voters, 16 MiB quota", "history fills it: NOSPACE", "compacted, defragmented, cleared"
    ) as writer:
        fill(small, keys=3)
        served = len(writer.acknowledged)
        eventually(lambda: small.whole() and len(writer.acknowledged) > served, "there is room again")


@pytest.mark.skipif(os.geteuid() != 0, reason="mounts a small disk: needs root")
def test_a_full_disk_stops_one_member_until_there_is_space(tmp_path: Path) -> None:
    machines = Machines(tmp_path)
    disk = tmp_path / "member-3"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=300m", "tmpfs", str(disk)], check=True)
    try:
        machines.boot()
        machines.heal()
        with case(machines, "three voters", "one disk is full", "the others serve; back when there is space") as writer:
            filler = disk / "filler"
            with filler.open("wb", buffering=0) as file, suppress(OSError):
                while True:
                    file.write(bytes(1024**2))
            machines.signal("member-3", signal.SIGKILL)
            eventually(lambda: not machines.processes("member-3").active(UNIT), "etcd ended")
            served = len(writer.acknowledged)
            eventually(lambda: len(writer.acknowledged) > served + 5, "the others serve")
            filler.unlink()
            machines.heal()
    finally:
        machines.end()
        subprocess.run(["umount", str(disk)], check=False)


@pytest.mark.parametrize(
    "line",
    [
        '{"level":"fatal","msg":"d6 found data inconsistency with peers"}',
        "panic: walpb: crc mismatch",
        "panic: freepages: failed to get all reachable pages (page 6: multiple references)",
        "tocommit(11) is out of range [lastIndex(8)]. Was the raft log corrupted, truncated, or lost?",
        "panic: failed to open database: invalid database",
        '{"level":"fatal","msg":"failed to open WAL","error":"wal: file not found"}',
        '{"level":"fatal","msg":"failed to repair WAL","error":"unexpected EOF"}',
    ],
)
def test_etcd_corruption_log_lines_are_recognized(line: str) -> None:
    message = ": ".join(list(json.loads(line).values())[1:]) if line.startswith("{") else line
    assert repair.find_corruption_error(f"start\n{line}\ngoroutine 1 [running]:") == message


@pytest.mark.parametrize(
    "line",
    [
        "no space left on device",
        "bind: address already in use",
        "x509: expired",
        '{"msg":"failed to open WAL","error":"open /var/lib/etcd/u-1-a/member/wal: permission denied"}',
    ],
)
def test_errors_that_a_rebuild_cannot_fix_are_not_corruption(line: str) -> None:
    assert repair.find_corruption_error(line) is None


def test_quorum_health_check_ignores_alarms(three: Machines) -> None:
    """An alarm applies to all members at once, so counting it would block every repair."""
    with three.client() as client:
        client.raise_alarm(0, AlarmKind.CORRUPT)
    address = three.members[1].address
    eventually(lambda: not responds_ok(metrics_url(address, "/health"), 2), "the alarm is seen")
    assert three.serving("member-2")
    three.etcdctl("member-1", "alarm", "disarm")
