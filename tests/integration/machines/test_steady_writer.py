"""What writes through a rotation sees a write that failed, one that was lost, and a silence; without machines."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from kube_ha.drills.api import ApiError
from tests.support.machines import steady_writer
from tests.support.machines.steady_writer import Writer

PAUSE = 0.001
SOME = 20


class Cluster:
    """`Api` of a cluster that turns clients away when it is told to."""

    def __init__(self) -> None:
        self.objects: set[str] = set()
        self.asked = 0
        self.turns_away = self.forgets = False
        self._more = threading.Condition()

    def call(self, method: str, path: str, body: Any) -> None:
        with self._more:
            self.asked += 1
            self._more.notify_all()
            if self.turns_away:
                raise ApiError(f"{method} {path}: 401 Unauthorized", 401)
            if not self.forgets:
                self.objects.add(body["metadata"]["name"])

    def after(self, count: int) -> None:
        """Wait for so many writes more."""
        with self._more:
            wanted = self.asked + count
            assert self._more.wait_for(lambda: self.asked >= wanted, 10)


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Cluster:
    made = Cluster()
    monkeypatch.setattr(steady_writer, "api", lambda access: made)
    return made


@contextmanager
def writing(cluster: Cluster) -> Iterator[Writer]:
    """Some writes that go well, and then what the test does."""
    with Writer(Path("kubeconfig"), PAUSE) as writer:
        cluster.after(SOME)
        yield writer


def test_a_cluster_that_takes_every_write_passes(cluster):
    with writing(cluster) as writer:
        writer.await_service()
    writer.assert_none_lost(cluster.objects)
    assert len(writer.acknowledged) >= SOME + steady_writer.IN_A_ROW - 1
    assert writer.failed == []


def test_earlier_writes_do_not_count_as_service(cluster, monkeypatch):
    monkeypatch.setattr(steady_writer, "HANG_SECONDS", 0.05)
    with writing(cluster) as writer:
        cluster.turns_away = True
        cluster.after(2)
        with pytest.raises(AssertionError, match=r"service did not resume: .*401"):
            writer.await_service()


def test_a_lost_write_is_found(cluster):
    with writing(cluster) as writer:
        cluster.forgets = True
        cluster.after(2)
        cluster.forgets = False
        cluster.after(SOME)
    with pytest.raises(AssertionError, match="acknowledged writes are lost"):
        writer.assert_none_lost(cluster.objects)


def test_it_goes_on_with_the_kubeconfig_that_it_is_given(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    with writing(cluster) as writer:
        another = Cluster()
        monkeypatch.setattr(steady_writer, "api", lambda access: another)
        writer.take(Path("another"))
        another.after(SOME)
    assert another.objects


def test_a_write_fails_when_its_retry_does(cluster: Cluster) -> None:
    cluster.turns_away = True
    with Writer(Path("kubeconfig"), PAUSE, retries=1) as writer:
        cluster.after(SOME)
    assert len(writer.failed) == len(writer.retried) == cluster.asked / 2
