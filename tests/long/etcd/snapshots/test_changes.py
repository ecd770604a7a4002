"""The change log stores every write between two snapshots. etcd's own hash verifies the replay."""

import os
import time
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

import pytest

from kube_ha.node.backup import change_writer
from kube_ha.node.backup.change_writer import SEGMENT_SECONDS
from kube_ha.node.backup.replay import hash_of
from kube_ha.node.etcd.client.protobuf import field
from kube_ha.node.etcd.client.watch import connected
from kube_ha.node.etcd.etcd import Files
from tests.support.snapshots.change_log import TOOLS, ChangeLog, kept, quick
from tests.support.snapshots.uploading import uploading

__all__ = ["kept", "quick"]


@pytest.mark.timeout(900)
def test_500_writes_per_second_are_logged_in_bounded_memory_and_replayed(
    kept: ChangeLog, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The test writes 90,000 incompressible values of 1 KiB, which equals 100 writes per second for 15 minutes."""
    monkeypatch.setattr(change_writer, "SEGMENT_SECONDS", SEGMENT_SECONDS)
    snapshot, context, clients = kept.world.snapshot(), kept.world.context("member-1"), 40

    def write(client: int) -> None:
        with connected(context.machine.address, Files(context.paths.etcd_configuration)) as etcd:
            for number in range(client, 90_000, clients):
                time.sleep(max(0, start + number / 500 - time.monotonic()))
                etcd.call(
                    "etcdserverpb.KV/Put", field(1, b"/registry/%d" % (number % 5000)) + field(2, os.urandom(1024))
                )

    def resident() -> float:
        return int(Path("/proc/self/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1024**2

    with uploading(context) as thread, ThreadPoolExecutor(clients) as pool:
        start, memory = time.monotonic(), [resident()]
        writing = [pool.submit(write, client) for client in range(clients)]
        while wait(writing, timeout=0.5).not_done:
            memory.append(resident())
        for client in writing:
            client.result()
        seconds, cpu_seconds = time.monotonic() - start, time.clock_gettime(time.pthread_getcpuclockid(thread.ident))
        kept.await_kept(snapshot, end := snapshot.revision + 90_000)
    growth, start = max(memory) - memory[0], time.monotonic()
    result = kept.replayed(snapshot, end)
    print(f"{90_000 / seconds:.0f} writes a second: {cpu_seconds / seconds:.1%} of a core, {growth:.0f} MiB more")
    print(f"replayed in {time.monotonic() - start:.0f} s")
    assert hash_of(TOOLS, result, end)[0] == kept.live_hash(end)
    assert growth < 40
