"""Every write between two snapshots is kept, and replayed to what etcd itself had: proven by its own hash."""

import time

import pytest

from kube_ha.node.agent.backup import change_writer
from kube_ha.node.agent.backup import changes as step
from kube_ha.node.agent.backup.changes import Changes
from kube_ha.node.agent.backup.changes_verification import verify_change_log
from kube_ha.node.agent.backup.replay import ReplayError, hash_of, replay
from kube_ha.node.agent.backup.take_snapshot import snapshot_lock, store
from kube_ha.node.agent.etcd.watch import Watch, connected
from kube_ha.node.agent.step import StepError
from kube_ha.node.etcd.changes import (
    Change,
    Segment,
    SegmentWriter,
    change,
    following,
    last_reachable_revision,
    retention_seconds,
)
from kube_ha.node.etcd.etcd import Files
from kube_ha.node.etcd.protobuf import field
from tests.support.agent.processes import eventually
from tests.support.snapshots.change_log import KEYS, TOOLS, Kept, kept, quick

__all__ = ["kept", "quick"]


def test_what_is_replayed_is_what_etcd_had(kept: Kept) -> None:
    kept.etcdctl("put", "/registry/a", "before")
    snapshot = kept.public_source.snapshot()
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


def test_one_member_uploads_and_the_next_one_what_that_could_not(kept: Kept, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(change_writer, "SEGMENT_SECONDS", 2.0)
    monkeypatch.setattr(change_writer, "STAGGER_FRACTION", 0.9)
    snapshot = kept.public_source.snapshot()

    def uploaders() -> list[str]:
        kept.etcdctl("put", "/registry/a", "x")
        time.sleep(4.5)
        said = {
            one.name: kept.gauge(one.address, change_writer.UPLOADED_REVISION_GAUGE, 0)
            for one in kept.public_source.members
        }
        return [name for name, revision in said.items() if revision == kept.revision()]

    with kept.written_by("member-1"), kept.written_by("member-2"), kept.written_by("member-3"):
        assert uploaders() == ["member-1"]
        kept.public_source.store_of("member-1").down = True
        assert uploaders() == ["member-2"]
        kept.public_source.store_of("member-1").down = False
    end = kept.revision()
    assert hash_of(TOOLS, kept.replayed(snapshot, end), end)[0] == kept.live_hash(end)


def test_a_member_that_leaves_uploads_what_it_has(kept: Kept, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(change_writer, "SEGMENT_SECONDS", 600.0)
    snapshot = kept.public_source.snapshot()
    with kept.written_by("member-1"):
        kept.etcdctl("put", "/registry/a", "x")
        time.sleep(2)
        assert kept.segments() == []
    assert last_reachable_revision(kept.segments(), snapshot.revision) == kept.revision()


def test_a_snapshot_between_two_writers_leaves_no_second_out(kept: Kept) -> None:
    first = kept.public_source.snapshot()
    with kept.written_by("member-1"):
        kept.etcdctl("put", "/registry/a", "kept")
        kept.await_kept(first, kept.revision())
    kept.etcdctl("put", "/registry/a", "in the snapshot alone")
    kept.public_source.snapshot()
    with kept.written_by("member-2"):
        kept.await_kept(first, kept.revision())


def test_two_writers_at_once_count_once(kept: Kept, monkeypatch: pytest.MonkeyPatch) -> None:
    snapshot = kept.public_source.snapshot()
    # Each begins at the snapshot, like two that looked for segments before either had stored one.
    monkeypatch.setattr(step, "last_reachable_revision", lambda _, covered: covered)
    monkeypatch.setattr(change_writer, "gauge", lambda *_: None)

    def overlap() -> bool:
        covered = [revision for one in kept.segments() for revision in range(one.first, one.last + 1)]
        return len(covered) > len(set(covered))

    with kept.written_by("member-1"):
        kept.etcdctl("put", "/registry/a", "by the first")
        kept.await_kept(snapshot, snapshot.revision + 1)
        kept.etcdctl("put", "/registry/a", "by both")
        with kept.written_by("member-2"):
            eventually(overlap, "both have written the same")
            kept.etcdctl("put", "/registry/a", "after")
            kept.await_kept(snapshot, end := kept.revision())
    assert [one.revision for one in kept.changes(snapshot, end)] == list(range(snapshot.revision + 1, end + 1))
    assert hash_of(TOOLS, kept.replayed(snapshot, end), end)[0] == kept.live_hash(end)


def test_a_gap_is_named_and_closed_by_a_new_snapshot(kept: Kept) -> None:
    snapshot = kept.public_source.snapshot()
    for number in range(5):
        kept.etcdctl("put", "/registry/a", str(number))
    kept.etcdctl("compact", str(kept.revision()))
    context, other = kept.public_source.context("member-1"), snapshot_lock(kept.public_source.context("member-2"))
    with (
        other.hold("test", 60),
        pytest.raises(StepError, match=f"from revision {snapshot.revision + 1} to {snapshot.revision + 4} "),
    ):
        Changes().round(context)
    assert "is in no snapshot and was not kept" in context.warnings["changes"]
    with kept.written_by("member-1"):
        eventually(lambda: len(store(context).catalogue().snapshots) == 2, "another snapshot")
        kept.etcdctl("put", "/registry/a", "after")
        newest = store(context).catalogue().newest
        assert newest is not None
        kept.await_kept(newest, end := kept.revision())
        eventually(lambda: "changes" not in context.warnings, "the gap is no concern any more")
    assert hash_of(TOOLS, kept.replayed(newest, end), end)[0] == kept.live_hash(end)


def test_a_missing_revision_is_found(kept: Kept) -> None:
    snapshot = kept.public_source.snapshot()
    base = kept.fetched(snapshot)
    late = Change(snapshot.revision + 2, b"/registry/a", b"x")
    with pytest.raises(ReplayError, match=f"revision {snapshot.revision + 1} is missing"):
        replay(TOOLS, base, snapshot.revision, [late], kept.folder / "result.db")


def test_segments_go_with_the_closest_snapshots_unless_they_are_locked(kept: Kept) -> None:
    context = kept.public_source.context("member-1")
    now, life = int(time.time()), int(retention_seconds(context.machine.snapshots))
    old, locked, young = Segment(now - life - 60, 1, 2), Segment(now - life - 50, 3, 4), Segment(now - life + 60, 5, 6)
    for one in (old, locked, young):
        context.cloud.put(KEYS.segment(one), b"", retain_until=now + 60 if one is locked else None)
    step.delete_old(context)
    assert kept.segments() == [locked, young]


def test_the_daily_proof_tells_good_changes_from_others(kept: Kept) -> None:
    kept.etcdctl("put", "/registry/a", "0")
    first, context = kept.public_source.snapshot(), kept.public_source.context("member-1")
    with kept.written_by("member-1"):
        for number in range(6):
            kept.etcdctl("put", "/registry/a", str(number))
        kept.etcdctl("del", "/registry/a")
        kept.etcdctl("put", "/registry/b", "x")
        # As the API server does: the later snapshot has forgotten what the changes bring.
        kept.etcdctl("compact", str(kept.revision() - 2))
        kept.etcdctl("put", "/registry/b", "y")
        kept.await_kept(first, middle := kept.revision())
        second = kept.public_source.snapshot()
        kept.etcdctl("put", "/registry/b", "z")
        kept.await_kept(second, end := kept.revision())
        # It has forgotten as much as the one before.
        third = kept.public_source.snapshot()
    assert (second.revision, third.revision) == (middle, end)
    assert [verify_change_log(context, one.name) for one in (first, second, third)] == [None, "", ""]
    (*_, segment) = following(kept.segments(), first.revision)
    packing = SegmentWriter()
    for revision in range(segment.first, segment.last + 1):
        packing.add(field(2, field(1, b"/registry/a") + field(3, revision) + field(5, b"else")), revision, segment.time)
    kept.public_source.bucket.delete(KEYS.segment(segment), force=True)
    context.cloud.put(KEYS.segment(segment), packing.finish()[1])
    assert "give something else than" in str(verify_change_log(context, third.name))


def test_a_reader_that_is_slower_than_the_writes_needs_no_more_memory(kept: Kept) -> None:
    context, size, many = kept.public_source.context("member-1"), 1024**2, 30
    files = Files(context.paths.etcd_configuration)
    with connected(context.machine.address, files) as read, connected(context.machine.address, files) as written:
        watch = Watch(read, kept.revision() + 1)
        for number in range(many):
            written.call("etcdserverpb.KV/Put", field(1, b"/registry/large") + field(2, bytes((number,)) * size))
        found, held, deadline = [], 0, time.monotonic() + 60
        while len(found) < many:
            assert time.monotonic() < deadline, f"{len(found)} of {many} came"
            found += [change(event).value for event in watch.events(timeout=10)]
            held = max(held, len(read._received) + len(read._message))
    assert found == [bytes((number,)) * size for number in range(many)]
    assert held < 3 * size
