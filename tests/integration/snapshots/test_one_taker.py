"""Who takes a snapshot, and what counts as one: without etcd, so that every step in between can be seen."""

from pathlib import Path

import pytest

from kube_ha.node.agent.backup import snapshot_file
from kube_ha.node.agent.backup.snapshot_file import TookTooLongError
from tests.support.rendering.fixtures import program


def test_a_slow_disk_is_no_damage_and_a_large_file_has_more_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    slow, file = tmp_path / "etcdutl", tmp_path / "snapshot.db"
    program(slow, "exec sleep 20")
    file.write_bytes(bytes(512))
    snapshot_file.append_checksum(file)
    monkeypatch.setattr(snapshot_file, "timeout_for_size", lambda size: 0.1)
    with pytest.raises(TookTooLongError, match="took longer"):
        snapshot_file.inspect(slow, file)
    monkeypatch.undo()
    assert snapshot_file.timeout_for_size(8 * 1024**3) > 4096 > snapshot_file.timeout_for_size(1024**2)
