"""Point-in-time restore between two snapshots, on real etcd."""

import time
from collections.abc import Iterator
from datetime import UTC, datetime
from unittest.mock import Mock

import pytest

from kube_ha.node.backup import change_writer
from kube_ha.node.backup.changes import ChangeKeys, Segment
from kube_ha.operations.base.refused import RefusedError
from tests.support.agent.processes import eventually
from tests.support.restore.machines import UID, Restorable
from tests.support.snapshots.uploading import uploading

pytestmark = pytest.mark.timeout(240)
KEYS = ChangeKeys(UID)


@pytest.fixture
def writing(machines: Restorable, monkeypatch: pytest.MonkeyPatch) -> Iterator[Restorable]:
    """Yield a cluster in which member-2 uploads the change log."""
    monkeypatch.setattr(change_writer, "SEGMENT_SECONDS", 0.3)
    machines.snapshot()
    with uploading(machines.machines["member-2"]):
        yield machines


def segments(machines: Restorable) -> list[Segment]:
    return KEYS.segments(entry.key for entry in machines.store.list(KEYS.prefix))


def put_and_await_upload(machines: Restorable, key: str) -> None:
    machines.put(key)
    now = int(machines.etcdctl("member-1", "get", key, "-w=fields").split('"Revision" : ')[1].split()[0])
    eventually(lambda: max((segment.last for segment in segments(machines)), default=0) >= now, f"{key} is kept")


def test_restore_to_the_second_before_a_deletion(writing: Restorable, capsys: pytest.CaptureFixture[str]) -> None:
    writing.put("shop/a", "1")
    writing.put("shop/a", "2")
    time.sleep(1.1)
    before = datetime.now(UTC)
    time.sleep(1.1)
    writing.etcdctl("member-1", "del", "--prefix", "shop/")
    put_and_await_upload(writing, "after")
    assert writing.restore(at=before.isoformat(), yes=True) == 0
    assert "replay    all changes until" in capsys.readouterr().err
    writing.heal()
    assert writing.value("shop/a") == "2"
    assert writing.value("after") == ""


def test_restore_without_a_time_replays_all_uploaded_changes(
    writing: Restorable, monkeypatch: pytest.MonkeyPatch
) -> None:
    put_and_await_upload(writing, "late")
    monkeypatch.setattr(writing.store, "download", download := Mock(wraps=writing.store.download))
    assert writing.restore(yes=True) == 0
    assert download.call_count == 1, "the workstation downloads the snapshot once"
    writing.heal()
    assert writing.value("late") == "x"


def test_changes_after_a_gap_are_skipped_and_reported(writing: Restorable, capsys: pytest.CaptureFixture[str]) -> None:
    for number in range(3):
        put_and_await_upload(writing, f"k{number}")
    deleted = sorted(segments(writing), key=lambda segment: segment.first)[1]
    writing.store.delete(KEYS.segment(deleted))
    assert writing.restore(dry_run=True) == 0
    output = " ".join(capsys.readouterr().err.split())
    assert f"revisions {deleted.first} to {deleted.last} were not recorded" in output


def test_replay_stops_at_a_corrupt_segment_and_refuses_a_missing_revision(
    writing: Restorable, capsys: pytest.CaptureFixture[str]
) -> None:
    for number in range(3):
        put_and_await_upload(writing, f"k{number}")
    first, second, *_ = sorted(segments(writing), key=lambda segment: segment.first)
    content = writing.store.get(KEYS.segment(first))[0]
    writing.store.put(KEYS.segment(second), content[:-9])
    assert writing.restore(dry_run=True) == 0
    output = " ".join(capsys.readouterr().err.split())
    assert f"revision {first.last}; the etcd change log file {second.name} is damaged" in output
    writing.store.put(KEYS.segment(second), content)
    with pytest.raises(RefusedError, match=f"revision {second.first} is missing"):
        writing.restore(dry_run=True)
