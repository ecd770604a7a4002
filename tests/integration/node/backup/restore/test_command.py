"""The restore command on real etcd: reported data loss, and refusals."""

import re
import time
from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.node.backup.snapshot_store import SnapshotStore
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.base.cloud import AccessDeniedError, CloudError
from kube_ha.node.etcd.record import Keys
from kube_ha.operations.base.refused import RefusedError
from tests.support.agent.processes import eventually
from tests.support.restore.case import restoring
from tests.support.restore.machines import UID, Restorable

pytestmark = pytest.mark.timeout(240)


def read_output(capsys: pytest.CaptureFixture[str]) -> str:
    out, err = capsys.readouterr()
    return " ".join((out + err).split())


def test_data_loss_matches_the_dry_run(
    machines: Restorable, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    machines.put("k", "before")
    snapshot = machines.snapshot()
    for number in range(5):
        machines.put(f"after-{number}")
    capsys.readouterr()
    monkeypatch.setattr(machines.store, "download", download := Mock(wraps=machines.store.download))
    assert machines.restore(dry_run=True) == 0
    assert download.call_count == 1
    assert not machines.store.list(SnapshotKeys(UID).notice), "a dry run writes nothing"
    predicted = re.search(r"lost (\d+) revisions", words := read_output(capsys))
    assert predicted is not None, words
    assert "nothing was changed" in words
    assert snapshot.name in words
    with pytest.raises(CloudError):
        machines.store.get(Keys(UID).restore)
    assert machines.restore(yes=True) == 0
    lost = re.search(
        r"discarded (\d+) revisions\. The etcd members keep a copy of the old data", words := read_output(capsys)
    )
    assert lost is not None, words
    assert lost[1] == predicted[1] == "5"
    machines.heal()
    machines.put("after the restore")
    assert machines.restore(dry_run=True) == 0
    assert "lost 1 revisions" in read_output(capsys), "revisions are raised by a restore, and nobody wrote those"
    assert machines.value("k") == "before"
    assert machines.etcdctl("member-1", "get", "--prefix", "after-", "--keys-only") == ""


def test_second_restore_is_refused_unless_it_supersedes_the_first(machines: Restorable) -> None:
    machines.put("k", "v")
    with restoring(machines, "two of three without the store", "--supersede", "the later order") as snapshot:
        others = [machines.machines[name].cloud for name in ("member-2", "member-3")]
        for cloud in others:
            cloud.down = True  # type: ignore[attr-defined]
        order = machines.order(snapshot)
        eventually(lambda: machines.progress(order).prepared == {"member-1"}, "it waits for the others")
        with pytest.raises(RefusedError, match=r"in progress: 1 of 2 members have the snapshot.*--supersede"):
            machines.restore(yes=True)
        for cloud in others:
            cloud.down = False  # type: ignore[attr-defined]
        assert machines.restore(yes=True, supersede=True) == 0
        machines.heal()
    assert machines.value("k") == "v"
    assert machines.record().generation == 3


def test_restore_of_a_corrupt_snapshot_fails_without_affecting_the_cluster(
    machines: Restorable, capsys: pytest.CaptureFixture[str]
) -> None:
    machines.put("k", "v")
    snapshot = machines.snapshot()
    content = machines.content(snapshot)
    machines.damage(snapshot, content[:5000] + b"?" + content[5001:])
    assert machines.restore(yes=True) == 1
    assert "Nothing was stopped and no data was lost" in read_output(capsys)
    machines.heal()
    assert machines.value("k") == "v"
    assert machines.restore(dry_run=True) == 0, "a withdrawn order must not block the next restore"


def test_invalid_restore_is_refused_before_the_order_is_written(
    machines: Restorable, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(RefusedError, match="there is no snapshot to restore"):
        machines.restore(yes=True)
    snapshot = machines.snapshot()

    def refused(words: str, error: type[Exception] = RefusedError, **wanted: Any) -> None:
        with pytest.raises(error, match=words):
            machines.restore(**{"yes": True, **wanted})
        with pytest.raises(CloudError):
            machines.store.get(Keys(UID).restore)

    refused("no snapshot with this name. The newest snapshots are", snapshot="20200101T000000Z-1")
    refused("confirmation requires a terminal.*--yes", yes=False)
    with monkeypatch.context() as patch:
        patch.setattr(time, "time", lambda: snapshot.time - 3600.0)
        refused("ahead of this workstation's clock")
    with monkeypatch.context() as patch:
        patch.setattr(machines.store, "put", Mock(side_effect=AccessDeniedError("403: not yours to write")))
        refused("403: not yours to write", AccessDeniedError)
        patch.setattr(machines.store, "put", Mock(side_effect=CloudError("507: the store is full")))
        refused("507: the store is full", CloudError)
        machines.store.down = True
        refused("does not respond", CloudError)
        machines.store.down = False
    metadata = SnapshotStore(machines.store, UID).metadata(snapshot.name)

    def rewritten(**changed: Any) -> None:
        content = metadata.model_copy(update=changed).encode()
        machines.store.put(SnapshotKeys(UID).metadata(snapshot.name), content)

    rewritten(etcd="3.10.0")
    refused(r"was written by etcd 3\.10\.0")
    rewritten(uid="u2")
    refused("belongs to cluster u2, not to u1")
    rewritten(bytes=metadata.bytes + 1)
    refused("bytes, but the stored object has")
