"""Machines of real etcd processes that look for orders more often than on a cloud."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from kube_ha.node.agent.backup import restore
from kube_ha.node.agent.etcd import cluster, member
from tests.support.restore.machines import Restorable


@pytest.fixture
def machines(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Restorable]:
    """Three whole members; the command line knows their object store."""
    monkeypatch.setattr(member, "RECONSIDER_SECONDS", 4.0)
    monkeypatch.setattr(cluster, "LIST_SECONDS", 0.7)
    monkeypatch.setattr(restore, "ORDER_SECONDS", 0.3)
    with Restorable(tmp_path).owned(monkeypatch) as made:
        yield made
