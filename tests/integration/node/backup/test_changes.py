"""The change log records every write between snapshots. Replays are compared with etcd's own hash."""

import time
from types import SimpleNamespace

import pytest

from kube_ha.node.backup import change_writer
from kube_ha.node.backup import changes_step as step
from kube_ha.node.backup.change_store import ChangeStore
from kube_ha.node.backup.changes import (
    Change,
    Segment,
    SegmentWriter,
    change,
    following,
    last_reachable_revision,
    retention_seconds,
)
from kube_ha.node.backup.changes_step import Changes
from kube_ha.node.backup.changes_verification import verify_change_log
from kube_ha.node.backup.replay import ReplayError, hash_of, replay
from kube_ha.node.backup.take_snapshot import snapshot_lock, store
from kube_ha.node.base.step import StepError
from kube_ha.node.etcd.client.protobuf import field
from kube_ha.node.etcd.client.watch import Watch, connected
from kube_ha.node.etcd.etcd import Files
from tests.support.agent.processes import eventually
from tests.support.snapshots.change_log import KEYS, TOOLS, ChangeLog, kept, quick

__all__ = ["kept", "quick"]


def test_replayed_database_has_the_same_hash_as_etcd(kept: ChangeLog) -> None:
    kept.etcdctl("put", "/registry/a", "before")
    snapshot = kept.world.snapshot()
    with kept.written_by("member-1"):
        lease = kept.etcdctl("lease", "grant", "900").split()[1]
        for number in range(30):
            kept.etcdctl("put", f"/registry/{number}", "x" * number, *([f"--lease={lease}"] if number % 3 == 0 else []))
        middle = kept.revision()
        kept.etcdctl("lease", "revoke", lease)
        kept.etcdctl("del", "--prefix", "/registry/1")
        end = kept.revision()
        kept.await_kept(snapshot, end)
    for revision in (middle, end):
        assert hash_of(TOOLS, kept.replayed(snapshot, revision), revision)[0] == kept.live_hash(revision)
    assert end == middle + 2


def test_next_member_uploads_when_the_first_cannot(kept: ChangeLog, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(change_writer, "SEGMENT_SECONDS", 2.0)
    monkeypatch.setattr(change_writer, "STAGGER_FRACTION", 0.9)
    snapshot = kept.world.snapshot()

    def uploaders() -> list[str]:
        kept.etcdctl("put", "/registry/a", "x")
        time.sleep(4.5)
        uploaded = {
            item.name: kept.gauge(item.address, change_writer.UPLOADED_REVISION_GAUGE, 0) for item in kept.world.members
        }
        return [name for name, revision in uploaded.items() if revision == kept.revision()]

    with kept.written_by("member-1"), kept.written_by("member-2"), kept.written_by("member-3"):
        assert uploaders() == ["member-1"]
        kept.world.store_of("member-1").down = True
        assert uploaders() == ["member-2"]
        kept.world.store_of("member-1").down = False
    end = kept.revision()
    assert hash_of(TOOLS, kept.replayed(snapshot, end), end)[0] == kept.live_hash(end)


def test_leaving_member_uploads_its_pending_changes(kept: ChangeLog, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(change_writer, "SEGMENT_SECONDS", 600.0)
    snapshot = kept.world.snapshot()
    with kept.written_by("member-1"):
        kept.etcdctl("put", "/registry/a", "x")
        time.sleep(2)
        assert kept.segments() == []
    assert last_reachable_revision(kept.segments(), snapshot.revision) == kept.revision()


def test_snapshot_between_two_writers_leaves_no_gap_in_the_change_log(kept: ChangeLog) -> None:
    first = kept.world.snapshot()
    with kept.written_by("member-1"):
        kept.etcdctl("put", "/registry/a", "kept")
        kept.await_kept(first, kept.revision())
    kept.etcdctl("put", "/registry/a", "in the snapshot alone")
    kept.world.snapshot()
    with kept.written_by("member-2"):
        kept.await_kept(first, kept.revision())


def test_overlapping_segments_are_replayed_once(kept: ChangeLog, monkeypatch: pytest.MonkeyPatch) -> None:
    snapshot = kept.world.snapshot()
    # Both writers start at the snapshot, as if they had listed segments before either had uploaded one.
    monkeypatch.setattr(step, "last_reachable_revision", lambda _, covered: covered)
    monkeypatch.setattr(change_writer, "gauge", lambda *_: None)

    def overlap() -> bool:
        covered = [revision for item in kept.segments() for revision in range(item.first, item.last + 1)]
        return len(covered) > len(set(covered))

    with kept.written_by("member-1"):
        kept.etcdctl("put", "/registry/a", "by the first")
        kept.await_kept(snapshot, snapshot.revision + 1)
        kept.etcdctl("put", "/registry/a", "by both")
        with kept.written_by("member-2"):
            eventually(overlap, "both have written the same")
            kept.etcdctl("put", "/registry/a", "after")
            kept.await_kept(snapshot, end := kept.revision())
    assert [item.revision for item in kept.changes(snapshot, end)] == list(range(snapshot.revision + 1, end + 1))
    assert hash_of(TOOLS, kept.replayed(snapshot, end), end)[0] == kept.live_hash(end)


def test_gap_is_reported_and_closed_by_a_new_snapshot(kept: ChangeLog) -> None:
    snapshot = kept.world.snapshot()
    for number in range(5):
        kept.etcdctl("put", "/registry/a", str(number))
    kept.etcdctl("compact", str(kept.revision()))
    context, other = kept.world.context("member-1"), snapshot_lock(kept.world.context("member-2"))
    with (
        other.hold("test", 60),
        pytest.raises(StepError, match=f"revisions {snapshot.revision + 1} to {snapshot.revision + 4} "),
    ):
        Changes().round(context)
    assert "are missing from the snapshots and the change log" in context.warnings["changes"]
    with kept.written_by("member-1"):
        eventually(lambda: len(store(context).catalogue().snapshots) == 2, "another snapshot")
        kept.etcdctl("put", "/registry/a", "after")
        newest = store(context).catalogue().newest
        assert newest is not None
        kept.await_kept(newest, end := kept.revision())
        eventually(lambda: "changes" not in context.warnings, "the warning is cleared")
    assert hash_of(TOOLS, kept.replayed(newest, end), end)[0] == kept.live_hash(end)


def test_replay_fails_on_a_missing_revision(kept: ChangeLog) -> None:
    snapshot = kept.world.snapshot()
    base = kept.fetched(snapshot)
    late = Change(snapshot.revision + 2, b"/registry/a", b"x")
    with pytest.raises(ReplayError, match=f"revision {snapshot.revision + 1} is missing"):
        replay(TOOLS, base, snapshot.revision, [late], kept.folder / "result.db")


def test_expired_segments_are_deleted_unless_locked(kept: ChangeLog) -> None:
    context = kept.world.context("member-1")
    now, retention = int(time.time()), int(retention_seconds(context.machine.snapshots))
    old, locked, young = (
        Segment(now - retention - 60, 1, 2),
        Segment(now - retention - 50, 3, 4),
        Segment(now - retention + 60, 5, 6),
    )
    for item in (old, locked, young):
        context.cloud.put(KEYS.segment(item), b"", retain_until=now + 60 if item is locked else None)
    step.delete_old(context)
    assert kept.segments() == [locked, young]


def test_change_log_verification_detects_altered_changes(kept: ChangeLog) -> None:
    kept.etcdctl("put", "/registry/a", "0")
    first, context = kept.world.snapshot(), kept.world.context("member-1")
    with kept.written_by("member-1"):
        for number in range(6):
            kept.etcdctl("put", "/registry/a", str(number))
        kept.etcdctl("del", "/registry/a")
        kept.etcdctl("put", "/registry/b", "x")
        kept.await_kept(first, kept.revision())
        # Compact as the API server does, so that the later snapshot lacks history that the change log has.
        kept.etcdctl("compact", str(kept.revision() - 2))
        kept.etcdctl("put", "/registry/b", "y")
        kept.await_kept(first, middle := kept.revision())
        second = kept.world.snapshot()
        kept.etcdctl("put", "/registry/b", "z")
        kept.await_kept(second, end := kept.revision())
        # The third snapshot has the same compact revision as the second.
        third = kept.world.snapshot()
    assert (second.revision, third.revision) == (middle, end)
    assert [verify_change_log(context, item.name) for item in (first, second, third)] == [None, "", ""]
    (*_, segment) = following(kept.segments(), first.revision)
    packing = SegmentWriter()
    for revision in range(segment.first, segment.last + 1):
        packing.add(field(2, field(1, b"/registry/a") + field(3, revision) + field(5, b"else")), revision, segment.time)
    kept.world.bucket.delete(KEYS.segment(segment), force=True)
    context.cloud.put(KEYS.segment(segment), packing.finish()[1])
    assert "does not reproduce" in str(verify_change_log(context, third.name))


def test_slow_watch_reader_uses_bounded_memory(kept: ChangeLog) -> None:
    context, size, count = kept.world.context("member-1"), 1024**2, 30
    files = Files(context.paths.etcd_configuration)
    with connected(context.machine.address, files) as read, connected(context.machine.address, files) as written:
        watch = Watch(read, kept.revision() + 1)
        for number in range(count):
            written.call("etcdserverpb.KV/Put", field(1, b"/registry/large") + field(2, bytes((number,)) * size))
        values, peak_bytes, deadline = [], 0, time.monotonic() + 60
        while len(values) < count:
            assert time.monotonic() < deadline, f"{len(values)} of {count} came"
            values += [change(event).value for event in watch.events(timeout=10)]
            peak_bytes = max(peak_bytes, len(read._received) + len(read._message))
    assert values == [bytes((number,)) * size for number in range(count)]
    assert peak_bytes < 3 * size


def test_changes_keep_the_right_time_when_a_wrong_clock_is_corrected(
    kept: ChangeLog, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock = SimpleNamespace(time=lambda: time.time() - 36000, monotonic=time.monotonic, sleep=time.sleep)
    monkeypatch.setattr(change_writer, "time", clock)
    snapshot = kept.world.snapshot()
    with kept.written_by("member-1"):
        for value in ("wrong clock", "right clock"):
            kept.etcdctl("put", "/registry/clock", value)
            kept.await_kept(snapshot, kept.revision())
            clock.time = time.time
    segments = ChangeStore(kept.world.store_of("member-1"), "u1").segments()
    assert max(abs(segment.time - time.time()) for segment in segments) < 3600
