"""The commands that take, list and verify snapshots."""

import re
import threading
import time
from pathlib import Path
from typing import Any

import pytest

from kube_ha.cli.backup import snapshots as commands
from kube_ha.cli.backup.snapshots import describe_test_result, find_snapshot, format_duration, print_snapshots
from kube_ha.local.cloud.objects import Bucket
from kube_ha.node.backup.snapshot_store import SnapshotStore
from kube_ha.node.backup.snapshots import (
    Metadata,
    Proof,
    Reason,
    Request,
    RequestKind,
    Response,
    Snapshot,
    SnapshotKeys,
)
from kube_ha.operations.backup.requests import request_and_wait
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from tests.support.agent.memory_cloud import SOMEWHERE
from tests.support.snapshots.bucket_cloud import BucketCloud

KEYS = SnapshotKeys("u1")


@pytest.fixture
def memory(tmp_path: Path) -> Any:
    return ClusterStorage("u1", BucketCloud(SOMEWHERE, Bucket(tmp_path)))  # type: ignore[arg-type]


def store(memory: ClusterStorage, age: int, *, locked: bool = False, proof: bool | None = None) -> str:
    now = int(time.time())
    snapshot = Snapshot(now - age, 7)
    metadata = Metadata(
        uid="u1", generation=1, time=snapshot.time, revision=7, keys=1, bytes=3, sha256="s", etcd="3.7.0",
        kubernetes="v1", member="m", reason=Reason.SCHEDULE, retain_until=now + 7200 if locked else 0,
    )  # fmt: skip
    memory.store.put(KEYS.database(snapshot.name), b"x" * 2 * 1024**2)
    memory.store.put(KEYS.metadata(snapshot.name), metadata.encode())
    if proof is not None:
        result = Proof(time=now - 60, machine="m", proven=proof, message="a page is damaged", seconds=1)
        memory.store.put(KEYS.proof(snapshot.name), result.encode())
    return snapshot.name


def test_table_lists_snapshots_with_their_drill_results(
    memory: ClusterStorage, capsys: pytest.CaptureFixture[str]
) -> None:
    names = [store(memory, 7200, proof=True), store(memory, 3600, locked=True, proof=False), store(memory, 5)]
    print_snapshots(memory)
    _, *lines = capsys.readouterr().out.strip().splitlines()
    assert [line.split()[0] for line in lines] == names
    assert "2 h" in lines[0]
    assert "2.0 MiB" in lines[0]
    assert re.search(r"yes, \d+ (s|min) ago", lines[0])
    assert "FAILED: a page is damaged" in lines[1]
    assert "more" in lines[1]
    assert "not yet" in lines[2]


def test_broken_metadata_is_shown_and_does_not_hide_the_others(
    memory: ClusterStorage, capsys: pytest.CaptureFixture[str]
) -> None:
    broken = store(memory, 7200)
    memory.store.put(KEYS.metadata(broken), b"{}")
    fine = store(memory, 5)
    print_snapshots(memory)
    out = capsys.readouterr().out
    assert "broken:" in out
    assert fine in out


def start_responder(memory: ClusterStorage, kind: RequestKind, **answer: str) -> threading.Thread:
    def serve() -> None:
        while not (entries := memory.store.list(KEYS.request(kind))):
            time.sleep(0.01)
        request = Request.model_validate_json(memory.store.get(entries[0].key)[0])
        memory.store.put(KEYS.response(kind), Response(id=request.id, **answer).encode())
        memory.store.delete(KEYS.request(kind))

    thread = threading.Thread(target=serve)
    thread.start()
    return thread


def test_request_waits_for_its_own_response(memory: ClusterStorage) -> None:
    memory.store.put(KEYS.response(RequestKind.SNAPSHOT), Response(id="old", snapshot="old").encode())
    thread = start_responder(memory, RequestKind.SNAPSHOT, snapshot="new")
    assert request_and_wait(memory, RequestKind.SNAPSHOT).snapshot == "new"
    thread.join()


def test_error_in_the_response_is_raised(memory: ClusterStorage) -> None:
    thread = start_responder(memory, RequestKind.SNAPSHOT, error="the store is full")
    with pytest.raises(RefusedError, match="the store is full"):
        request_and_wait(memory, RequestKind.SNAPSHOT)
    thread.join()


def test_second_requester_shares_the_pending_request(memory: ClusterStorage) -> None:
    memory.store.put(KEYS.request(RequestKind.SNAPSHOT), Request(id="first").encode())
    memory.store.put(KEYS.response(RequestKind.SNAPSHOT), Response(id="first", snapshot="taken").encode())
    assert request_and_wait(memory, RequestKind.SNAPSHOT).snapshot == "taken"


def test_pending_drill_of_another_snapshot_is_refused(memory: ClusterStorage) -> None:
    memory.store.put(KEYS.request(RequestKind.DRILL), Request(id="first", snapshot="a").encode())
    with pytest.raises(RefusedError, match="another drill request is still in progress"):
        request_and_wait(memory, RequestKind.DRILL, snapshot="b")


def test_timeout_message_says_that_the_request_remains(memory: ClusterStorage) -> None:
    with pytest.raises(RefusedError, match="The request stays queued"):
        request_and_wait(memory, RequestKind.SNAPSHOT, sleep=lambda seconds: None)


def test_unknown_snapshot_is_refused_with_the_newest_names(memory: ClusterStorage) -> None:
    name = store(memory, 5)
    with pytest.raises(RefusedError, match=f"not found. The newest snapshots are: {name}"):
        find_snapshot(SnapshotStore(memory.store, "u1"), "20200101T000000Z-1")


def test_verify_fails_for_a_corrupt_snapshot(memory: ClusterStorage) -> None:
    name = store(memory, 5, proof=False)
    thread = start_responder(memory, RequestKind.DRILL, snapshot=name)
    assert commands.verify(memory, name) == 1
    thread.join()


@pytest.mark.parametrize(
    ("seconds", "words"), [(-3, "0 s"), (59.9, "60 s"), (119, "119 s"), (120, "2 min"), (7200, "2 h"), (172800, "2 d")]
)
def test_format_duration(seconds: float, words: str) -> None:
    assert format_duration(seconds) == words


def test_snapshot_without_a_drill_is_not_shown_as_verified() -> None:
    assert describe_test_result(None, 0) == "not yet"
