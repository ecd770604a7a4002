"""`make restore` to a second between two snapshots, on real etcd."""

import time
from collections.abc import Iterator
from datetime import UTC, datetime

import pytest

from kube_ha.cli.refused import RefusedError
from kube_ha.node.agent.backup import change_writer
from kube_ha.node.etcd.changes import ChangeKeys, Segment
from tests.support.agent.processes import eventually
from tests.support.restore.machines import UID, Restorable
from tests.support.snapshots.uploading import uploading

pytestmark = pytest.mark.timeout(240)
KEYS = ChangeKeys(UID)


@pytest.fixture
def writing(machines: Restorable, monkeypatch: pytest.MonkeyPatch) -> Iterator[Restorable]:
    """Member 2 keeps changes."""
    monkeypatch.setattr(change_writer, "SEGMENT_SECONDS", 0.3)
    machines.snapshot()
    with uploading(machines.machines["member-2"]):
        yield machines


def segments(machines: Restorable) -> list[Segment]:
    return KEYS.segments(entry.key for entry in machines.store.list(KEYS.prefix))


def await_kept(machines: Restorable, key: str) -> None:
    machines.put(key)
    now = int(machines.etcdctl("member-1", "get", key, "-w=fields").split('"Revision" : ')[1].split()[0])
    eventually(lambda: max((one.last for one in segments(machines)), default=0) >= now, f"{key} is kept")


def test_the_second_before_a_deletion_comes_back(writing: Restorable, capsys: pytest.CaptureFixture[str]) -> None:
    writing.put("shop/a", "1")
    writing.put("shop/a", "2")
    time.sleep(1.1)
    before = datetime.now(UTC)
    time.sleep(1.1)
    writing.etcdctl("member-1", "del", "--prefix", "shop/")
    await_kept(writing, "after")
    assert writing.restore(at=before.isoformat(), yes=True) == 0
    assert "then      all until" in capsys.readouterr().err
    writing.heal()
    assert writing.value("shop/a") == "2"
    assert writing.value("after") == ""


def test_without_a_time_nothing_that_was_kept_is_lost(writing: Restorable) -> None:
    await_kept(writing, "late")
    assert writing.restore(yes=True) == 0
    writing.heal()
    assert writing.value("late") == "x"


def test_what_follows_a_gap_is_left_out_and_said(writing: Restorable, capsys: pytest.CaptureFixture[str]) -> None:
    for number in range(3):
        await_kept(writing, f"k{number}")
    gone = sorted(segments(writing), key=lambda one: one.first)[1]
    writing.store.delete(KEYS.segment(gone))
    assert writing.restore(dry_run=True) == 0
    words = " ".join(capsys.readouterr().err.split())
    assert f"revisions {gone.first} to {gone.last} were not kept" in words


def test_what_is_damaged_ends_it_and_what_lacks_a_revision_is_refused(
    writing: Restorable, capsys: pytest.CaptureFixture[str]
) -> None:
    for number in range(3):
        await_kept(writing, f"k{number}")
    first, second, *_ = sorted(segments(writing), key=lambda one: one.first)
    content = writing.store.get(KEYS.segment(first))[0]
    writing.store.put(KEYS.segment(second), content[:-9])
    assert writing.restore(dry_run=True) == 0
    words = " ".join(capsys.readouterr().err.split())
    assert f"revision {first.last}; {second.name} is damaged" in words
    writing.store.put(KEYS.segment(second), content)
    with pytest.raises(RefusedError, match=f"revision {second.first} is missing"):
        writing.restore(dry_run=True)
