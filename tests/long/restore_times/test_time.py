"""Measure restore and rebuild times by data size, with the agent's real intervals.

Run these tests alone on the host: `make test-long GROUP=restore_times`.
"""

import os
import shutil
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from kube_ha.node.backup.restore import RestoreKeys
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.etcd.record import REVISIONS
from kube_ha.toolchain.cache import binary
from tests.support.agent.processes import eventually
from tests.support.healing import machines as healing
from tests.support.healing.kv import EtcdClient
from tests.support.healing.writer import Writer
from tests.support.restore.machines import UID, Restorable

pytestmark = pytest.mark.timeout(900)

AGENT_TICK_SECONDS = 2.0
GOAL_SECONDS = 20.0
"""Allowed time from the command to the first acknowledged write, in addition to the time that etcdutl needs."""

OBJECT_BYTES = 1024
"""Approximate size of a small Kubernetes object in etcd."""


@pytest.fixture
def machines(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Restorable]:
    """Yield healthy members whose agents run at the real interval. The default is three members."""
    monkeypatch.setattr(healing, "TICK_SECONDS", AGENT_TICK_SECONDS)
    cluster = Restorable(tmp_path, getattr(request, "param", 3))
    cluster.quota = 12 * 1024**3
    with cluster.owned(monkeypatch):
        yield cluster
    # pytest keeps the folder of a failed test, and these databases would fill the disk for later tests.
    for file in tmp_path.rglob("*"):
        if file.is_file() and file.stat().st_size > 50 * 1024**2:
            file.unlink()


def fill(machines: Restorable, objects: int) -> None:
    with machines.client() as client:
        client.fill("/registry/configmaps/filling/", objects, os.urandom(OBJECT_BYTES))


def etcdutl_seconds(machines: Restorable, name: str) -> float:
    """Return the seconds that etcdutl needs to restore the same snapshot."""
    file, target = machines.folder / "alone.db", machines.folder / "alone"
    machines.store.download(SnapshotKeys(UID).database(name), str(file))
    arguments = ["snapshot", "restore", file, "--data-dir", target, "--bump-revision", REVISIONS, "--mark-compacted"]
    start = time.monotonic()
    subprocess.run([binary("etcdutl"), *map(str, arguments)], check=True, capture_output=True)
    seconds = time.monotonic() - start
    shutil.rmtree(target)
    file.unlink()
    return seconds


@pytest.mark.parametrize("objects", [1_000, 100_000])
def test_restore_takes_little_longer_than_etcdutl(
    machines: Restorable, objects: int, capsys: pytest.CaptureFixture[str]
) -> None:
    fill(machines, objects)
    snapshot = machines.snapshot()
    etcdutl_time = etcdutl_seconds(machines, snapshot.name)
    client = EtcdClient(machines.machines["member-1"], machines.members[0].address)
    before = machines.record().cluster_id
    start = time.monotonic()
    restore_thread = threading.Thread(target=machines.restore, kwargs={"yes": True})
    restore_thread.start()
    while (response := client.acknowledged("after", b"x")) is None or response.cluster_id == before:
        assert time.monotonic() - start < 120
        time.sleep(0.05)
    first = time.monotonic() - start
    restore_thread.join(60)
    machines.heal()
    recovered = time.monotonic() - start
    client.close()
    size = machines.status("member-1").database_bytes / 1024**2
    with capsys.disabled():
        print(
            f"\nrestore, {objects} objects, {size:.0f} MiB: first write {first:.1f} s, all healthy {recovered:.1f} s,"
            f" etcdutl alone {etcdutl_time:.1f} s"
        )
    assert first < etcdutl_time + GOAL_SECONDS


def memory(line: str) -> float:
    """Return a memory figure of this process, which runs all agents, in MiB."""
    (match,) = (entry for entry in Path("/proc/self/status").read_text().splitlines() if entry.startswith(line))
    return int(match.split()[1]) / 1024


@pytest.mark.timeout(2400)
@pytest.mark.parametrize(("machines", "mib"), [(3, 100), (3, 2000), (1, 10240)], indirect=["machines"])
def test_agent_memory_does_not_grow_with_the_database(
    machines: Restorable, mib: int, capsys: pytest.CaptureFixture[str]
) -> None:
    file_mib = mib * 6 // 5  # 2,000 MiB of values made a database of 2,394 MiB.
    if shutil.disk_usage(machines.folder).free >> 20 < (needed := file_mib * (3 * len(machines.members) + 2)):
        pytest.skip(f"needs {needed} MiB of disk")
    with machines.client() as client:
        client.fill("/registry/configmaps/filling/", mib, os.urandom(1024**2), at_once=10)
    Path("/proc/self/clear_refs").write_text("5")  # Reset the peak.
    before, start = memory("VmRSS"), time.monotonic()
    machines.snapshot()
    taken = time.monotonic()
    assert machines.restore(yes=True) == 0
    machines.heal(300)
    recovered, growth = time.monotonic(), memory("VmHWM") - before
    size = machines.status("member-1").database_bytes / 1024**2
    with capsys.disabled():
        print(
            f"\nsnapshot and restore of {size:.0f} MiB: {taken - start:.1f} and {recovered - taken:.1f} s,"
            f" the agents of {len(machines.members)} members took {growth:.0f} MiB more meanwhile"
        )
    assert growth < 150


@pytest.mark.parametrize("objects", [1_000, 100_000, 400_000])
def test_member_with_a_blank_volume_becomes_a_voter_again(
    machines: Restorable, objects: int, capsys: pytest.CaptureFixture[str]
) -> None:
    fill(machines, objects)
    size = machines.status("member-1").database_bytes / 1024**2
    leader = machines.leader()
    writer = Writer(machines)
    eventually(lambda: len(writer.times) > 20, "load runs")
    start = time.monotonic()
    machines.lose_disk(leader)
    machines.heal(300)
    seconds = time.monotonic() - start
    writer.stop()
    with capsys.disabled():
        print(
            f"\nblank volume of the leader, {objects} objects, {size:.0f} MiB: three voters after {seconds:.1f} s,"
            f" longest gap of writes {writer.longest_gap():.2f} s, {len(writer.times)} acknowledged"
        )
    assert not writer.lost()


def test_restore_does_not_wait_for_a_dead_machine(machines: Restorable, capsys: pytest.CaptureFixture[str]) -> None:
    snapshot = machines.snapshot()
    machines.die("member-3")
    start = time.time()
    order = machines.order(snapshot)
    machines.await_finished(order)
    keys = RestoreKeys(UID, order.generation)
    at = {entry.key.removeprefix(keys.prefix): entry.modified for entry in machines.store.list(keys.prefix)}
    first, second = sorted(at[key] for key in at if key.startswith("left/"))
    with capsys.disabled():
        print(
            f"\nrestore with one of three dead: order to first member's leave {first - start:.1f} s,"
            f" second follows after {second - first:.1f} s, serves after {at['finished'] - first:.1f} s"
        )
    assert second - first < AGENT_TICK_SECONDS + 1
