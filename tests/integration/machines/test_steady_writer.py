"""The continuous writer detects failed writes, lost writes and outages. No machines are booted."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from kube_ha.node.kubernetes.api.errors import ApiError
from tests.support.machines import steady_writer
from tests.support.machines.steady_writer import Writer

PAUSE = 0.001
WRITE_COUNT = 20


class FakeApi:
    """A fake `Api` that can reject or drop writes."""

    def __init__(self) -> None:
        self.objects: set[str] = set()
        self.request_count = 0
        self.rejects_writes = self.drops_writes = False
        self._more = threading.Condition()

    def call(self, method: str, path: str, body: Any) -> None:
        with self._more:
            self.request_count += 1
            self._more.notify_all()
            if self.rejects_writes:
                raise ApiError(f"{method} {path}: 401 Unauthorized", 401)
            if not self.drops_writes:
                self.objects.add(body["metadata"]["name"])

    def wait_for_writes(self, count: int) -> None:
        """Wait for `count` more writes."""
        with self._more:
            wanted = self.request_count + count
            assert self._more.wait_for(lambda: self.request_count >= wanted, 10)


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> FakeApi:
    fake = FakeApi()
    monkeypatch.setattr(steady_writer, "api", lambda access: fake)
    return fake


@contextmanager
def writing(cluster: FakeApi) -> Iterator[Writer]:
    """Yield a writer after some successful writes."""
    with Writer(Path("kubeconfig"), PAUSE) as writer:
        cluster.wait_for_writes(WRITE_COUNT)
        yield writer


def test_writer_passes_when_every_write_is_stored(cluster):
    with writing(cluster) as writer:
        writer.await_service()
    writer.assert_none_lost(cluster.objects)
    assert len(writer.acknowledged) >= WRITE_COUNT + steady_writer.IN_A_ROW - 1
    assert writer.failed == []


def test_earlier_writes_do_not_count_as_service(cluster, monkeypatch):
    monkeypatch.setattr(steady_writer, "HANG_SECONDS", 0.05)
    with writing(cluster) as writer:
        cluster.rejects_writes = True
        cluster.wait_for_writes(2)
        with pytest.raises(AssertionError, match=r"service did not resume: .*401"):
            writer.await_service()


def test_lost_write_is_detected(cluster):
    with writing(cluster) as writer:
        cluster.drops_writes = True
        cluster.wait_for_writes(2)
        cluster.drops_writes = False
        cluster.wait_for_writes(WRITE_COUNT)
    with pytest.raises(AssertionError, match="acknowledged writes are lost"):
        writer.assert_none_lost(cluster.objects)


def test_writer_switches_to_a_new_kubeconfig(cluster: FakeApi, monkeypatch: pytest.MonkeyPatch) -> None:
    with writing(cluster) as writer:
        another = FakeApi()
        monkeypatch.setattr(steady_writer, "api", lambda access: another)
        writer.use_kubeconfig(Path("another"))
        another.wait_for_writes(WRITE_COUNT)
    assert another.objects


def test_write_fails_when_its_retry_fails(cluster: FakeApi) -> None:
    cluster.rejects_writes = True
    with Writer(Path("kubeconfig"), PAUSE, retries=1) as writer:
        cluster.wait_for_writes(WRITE_COUNT)
    assert len(writer.failed) == len(writer.retried) == cluster.request_count / 2
