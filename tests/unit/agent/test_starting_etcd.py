"""A member's start waits for etcd's log, and not for one that cannot come."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from kube_ha.node.agent.etcd import cluster as module
from kube_ha.node.agent.etcd.cluster import EtcdCluster
from kube_ha.node.agent.etcd.folders import Folders
from kube_ha.node.agent.etcd.member import cluster
from kube_ha.node.agent.step import NotYetError
from kube_ha.node.etcd.membership import Data
from kube_ha.node.etcd.record import Static, peer_url
from tests.support.agent.fixtures import ME, OTHER, THIRD, idle_member

STATIC = Static(
    generation=1,
    token="t",  # noqa: S106
    members={one.name: peer_url(one.address) for one in (ME, OTHER, THIRD)},
)
DATA = Data("u1", 1, 7)


@pytest.fixture
def folders(tmp_path: Path) -> Folders:
    volume = tmp_path / "var/lib/etcd"
    volume.mkdir(parents=True)
    return Folders(volume)


def member(folder: Path, begin: Callable[[], object]) -> EtcdCluster:
    """One whose unit does something when it is started."""
    unit = Mock(install=lambda *_: True, active=lambda _: False, start=lambda *_, **__: begin())
    return cluster(replace(idle_member(folder), services=unit))


def write_log(folders: Folders) -> None:
    log = folders.path(DATA) / "member/wal/0.wal"
    log.parent.mkdir(parents=True)
    log.touch()


def test_a_log_that_is_there_ends_the_wait(tmp_path: Path, folders: Folders) -> None:
    folders.prepare(DATA)
    member(tmp_path, lambda: write_log(folders)).start(DATA, STATIC, "", existing=False)


def test_a_disk_that_is_emptied_meanwhile_is_not_waited_for(tmp_path, folders, monkeypatch):
    folders.prepare(DATA)
    monkeypatch.setattr(module, "WAL_TIMEOUT_SECONDS", float("inf"))
    with pytest.raises(NotYetError, match="emptied"):
        member(tmp_path, lambda: folders.spend(DATA)).start(DATA, STATIC, "", existing=False)


def test_a_prepared_folder_without_a_log_is_waited_for_and_no_longer_than_said(
    tmp_path: Path, folders: Folders, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "WAL_TIMEOUT_SECONDS", 0.1)
    folders.prepare(DATA)
    with pytest.raises(NotYetError, match="no write-ahead log"):
        member(tmp_path, lambda: None).start(DATA, STATIC, "", existing=False)


@pytest.mark.parametrize("with_log", [True, False])
def test_a_member_with_data_starts_in_its_turn_and_a_new_one_at_once(
    tmp_path: Path, folders: Folders, monkeypatch: pytest.MonkeyPatch, with_log: bool
) -> None:
    done: list[str] = []
    monkeypatch.setattr(EtcdCluster, "_await_turn", lambda self: done.append("waited"))

    def begin() -> None:
        done.append("started")
        if not with_log:
            write_log(folders)

    if with_log:
        write_log(folders)
    else:
        folders.prepare(DATA)
    member(tmp_path, begin).start(DATA, STATIC, "", existing=True)
    assert done == (["waited", "started"] if with_log else ["started"])
