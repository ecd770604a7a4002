"""How long a restore and a rebuild take by size of data, with the waiting times that machines have: prints a line each.

Alone on its machine: `make test-long GROUP=restore_times`.
"""

import os
import shutil
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from kube_ha.node.etcd.record import REVISIONS
from kube_ha.node.etcd.restore import RestoreKeys
from kube_ha.node.etcd.snapshots import SnapshotKeys
from kube_ha.toolchain.cache import binary
from tests.support.agent.processes import eventually
from tests.support.healing import machines as healing
from tests.support.healing.kv import Kv
from tests.support.healing.writer import Writer
from tests.support.restore.machines import UID, Restorable

pytestmark = pytest.mark.timeout(900)

AGENT_TICK_SECONDS = 2.0
GOAL_SECONDS = 20.0
"""From the command to the first acknowledged write, beyond what etcdutl needs for the same file."""

OBJECT_BYTES = 1024
"""About what a small Kubernetes object takes in etcd."""


@pytest.fixture
def machines(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Restorable]:
    """Whole members at an agent's own pace, three unless a test asks otherwise."""
    monkeypatch.setattr(healing, "TICK_SECONDS", AGENT_TICK_SECONDS)
    made = Restorable(tmp_path, getattr(request, "param", 3))
    made.quota = 12 * 1024**3
    with made.owned(monkeypatch):
        yield made


def fill(machines: Restorable, objects: int) -> None:
    with machines.client() as client:
        client.fill("/registry/configmaps/filling/", objects, os.urandom(OBJECT_BYTES))


def alone(machines: Restorable, name: str) -> float:
    """Seconds that etcdutl takes to restore the same file."""
    file, target = machines.folder / "alone.db", machines.folder / "alone"
    machines.store.download(SnapshotKeys(UID).database(name), str(file))
    words = ["snapshot", "restore", file, "--data-dir", target, "--bump-revision", REVISIONS, "--mark-compacted"]
    begun = time.monotonic()
    subprocess.run([binary("etcdutl"), *map(str, words)], check=True, capture_output=True)
    seconds = time.monotonic() - begun
    shutil.rmtree(target)
    file.unlink()
    return seconds


@pytest.mark.parametrize("objects", [1_000, 100_000])
def test_a_restore_takes_little_more_than_etcdutl(
    machines: Restorable, objects: int, capsys: pytest.CaptureFixture[str]
) -> None:
    fill(machines, objects)
    snapshot = machines.snapshot()
    tool = alone(machines, snapshot.name)
    client = Kv(machines.machines["member-1"], machines.members[0].address)
    before = machines.record().cluster_id
    begun = time.monotonic()
    ordering = threading.Thread(target=machines.restore, kwargs={"yes": True})
    ordering.start()
    while (said := client.acknowledged("after", b"x")) is None or said.cluster_id == before:
        assert time.monotonic() - begun < 120
        time.sleep(0.05)
    first = time.monotonic() - begun
    ordering.join(60)
    machines.heal()
    whole = time.monotonic() - begun
    client.close()
    size = machines.status("member-1").database_bytes / 1024**2
    with capsys.disabled():
        print(
            f"\nrestore, {objects} objects, {size:.0f} MiB: first write {first:.1f} s, all whole {whole:.1f} s,"
            f" etcdutl alone {tool:.1f} s"
        )
    assert first < tool + GOAL_SECONDS


def memory(line: str) -> float:
    """Of this process, in which all agents run: a line of its status, in MiB."""
    (found,) = (one for one in Path("/proc/self/status").read_text().splitlines() if one.startswith(line))
    return int(found.split()[1]) / 1024


@pytest.mark.timeout(2400)
@pytest.mark.parametrize(("machines", "mib"), [(3, 100), (3, 2000), (1, 10240)], indirect=["machines"])
def test_agents_need_no_more_memory_for_more_data(
    machines: Restorable, mib: int, capsys: pytest.CaptureFixture[str]
) -> None:
    if shutil.disk_usage(machines.folder).free >> 20 < (needed := mib * (3 * len(machines.members) + 2)):
        pytest.skip(f"needs {needed} MiB of disk")
    with machines.client() as client:
        client.fill("/registry/configmaps/filling/", mib, os.urandom(1024**2), at_once=10)
    Path("/proc/self/clear_refs").write_text("5")  # The peak is counted from now on.
    before, begun = memory("VmRSS"), time.monotonic()
    machines.snapshot()
    taken = time.monotonic()
    assert machines.restore(yes=True) == 0
    machines.heal(300)
    whole, grown = time.monotonic(), memory("VmHWM") - before
    size = machines.status("member-1").database_bytes / 1024**2
    with capsys.disabled():
        print(
            f"\nsnapshot and restore of {size:.0f} MiB: {taken - begun:.1f} and {whole - taken:.1f} s,"
            f" the agents of {len(machines.members)} members took {grown:.0f} MiB more meanwhile"
        )
    assert grown < 150


@pytest.mark.parametrize("objects", [1_000, 100_000, 400_000])
def test_a_blank_volume_is_a_voting_member_again(
    machines: Restorable, objects: int, capsys: pytest.CaptureFixture[str]
) -> None:
    fill(machines, objects)
    size = machines.status("member-1").database_bytes / 1024**2
    leader = machines.leader()
    writer = Writer(machines)
    eventually(lambda: len(writer.times) > 20, "load runs")
    begun = time.monotonic()
    machines.lose_disk(leader)
    machines.heal(300)
    seconds = time.monotonic() - begun
    writer.stop()
    with capsys.disabled():
        print(
            f"\nblank volume of the leader, {objects} objects, {size:.0f} MiB: three voters after {seconds:.1f} s,"
            f" longest gap of writes {writer.longest_gap():.2f} s, {len(writer.times)} acknowledged"
        )
    assert not writer.lost()


def test_a_restore_beside_a_dead_machine_does_not_wait_for_it(
    machines: Restorable, capsys: pytest.CaptureFixture[str]
) -> None:
    snapshot = machines.snapshot()
    machines.die("member-3")
    begun = time.time()
    order = machines.order(snapshot)
    machines.await_finished(order)
    keys = RestoreKeys(UID, order.generation)
    at = {one.key.removeprefix(keys.prefix): one.modified for one in machines.store.list(keys.prefix)}
    first, second = sorted(at[key] for key in at if key.startswith("left/"))
    with capsys.disabled():
        print(
            f"\nrestore with one of three dead: order to first member's leave {first - begun:.1f} s,"
            f" second follows after {second - first:.1f} s, serves after {at['finished'] - first:.1f} s"
        )
    assert second - first < AGENT_TICK_SECONDS + 1
