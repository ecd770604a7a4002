"""Restore of a snapshot file from another stack, and the encryption keys that the file needs."""

import base64
import json
import subprocess
from pathlib import Path

import pytest

from kube_ha.cli.backup.fetch_snapshot import fetch
from kube_ha.node.backup.snapshots import SnapshotKeys
from kube_ha.node.etcd.etcd import client_url
from kube_ha.node.etcd.member import cluster
from kube_ha.node.etcd.record import Keys
from kube_ha.operations.base.refused import RefusedError
from tests.support.restore.case import restoring
from tests.support.restore.machines import UID, Restorable
from tests.support.restore.other_stack import BOX, BOX_KEY, KEYS


@pytest.mark.timeout(240)
def test_snapshot_file_of_another_stack_is_restored(machines: Restorable, tmp_path: Path) -> None:
    file = tmp_path / "brought.db"
    machines.put("k", "of the old stack")
    with restoring(machines, "three voters", "restore of another stack's file", "its content") as snapshot:
        assert fetch(machines.memory, None, file) == 0
        assert file.stat().st_mode & 0o077 == 0
        with pytest.raises(RefusedError, match="already exists"):
            fetch(machines.memory, None, file)
        machines.put("k", "of the new stack")
        # Simulate another stack, whose store does not contain the snapshot.
        for key in (SnapshotKeys(UID).database(snapshot.name), SnapshotKeys(UID).metadata(snapshot.name)):
            machines.store.delete(key)
        assert machines.restore(source=file, dry_run=True) == 0
        assert not machines.store.list(Keys(UID).restore)
        assert machines.restore(source=file, yes=True) == 0
        machines.heal()
    assert machines.values("k") == {"of the old stack"}


def test_corrupt_file_and_corrupt_snapshot_are_refused(machines: Restorable, tmp_path: Path) -> None:
    file = tmp_path / "brought.db"
    snapshot = machines.snapshot()
    content = machines.content(snapshot)
    file.write_bytes(content[:5000] + b"?" + content[5001:])
    with pytest.raises(RefusedError, match="is truncated or modified"):
        machines.restore(source=file, yes=True)
    with pytest.raises(RefusedError, match="No such file"):
        machines.restore(source=tmp_path / "none.db", yes=True)
    with pytest.raises(RefusedError, match="--from cannot be combined with --snapshot"):
        machines.restore(source=file, snapshot=snapshot.name, yes=True)
    machines.damage(snapshot, file.read_bytes())
    with pytest.raises(RefusedError, match="is truncated or modified"):
        fetch(machines.memory, None, tmp_path / "fetched.db")
    assert [path.name for path in tmp_path.iterdir() if "fetched" in path.name] == []


def test_file_encrypted_with_an_unknown_key_is_refused_before_any_change(
    machines: Restorable, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """A dry run also refuses the file. With the right key, it lists the Nodes in the file."""
    file = tmp_path / "brought.db"
    put_bytes(machines, "/registry/secrets/default/login", b"k8s:enc:secretbox:v1:key1:" + BOX)
    machines.put("/registry/minions/old-worker")
    machines.put("/registry/minions/gone")
    machines.etcdctl("member-1", "del", "/registry/minions/gone")
    machines.snapshot()
    fetch(machines.memory, None, file)
    store_encryption_key(machines, bytes(32))
    for dry_run in (True, False):
        with pytest.raises(RefusedError, match="a key that this stack does not have"):
            machines.restore(source=file, dry_run=dry_run, yes=True)
    assert not machines.store.list(Keys(UID).restore)
    store_encryption_key(machines, BOX_KEY)
    capsys.readouterr()
    assert machines.restore(source=file, dry_run=True) == 0
    stderr = capsys.readouterr().err
    assert "the stack's key decrypts the snapshot's Secrets" in stderr
    assert "Nodes: old-worker\n" in stderr
    store_encryption_key(machines, bytes(32), key1=BOX_KEY, key2=bytes(32))
    assert machines.restore(source=file, dry_run=True) == 0, "the file is from before a rotation"


def store_encryption_key(machines: Restorable, key: bytes, **every: bytes) -> None:
    """Store recovery keys with this encryption key and, after a rotation, the keys of all generations."""
    generations = {name: base64.b64encode(value).decode() for name, value in {"key": key, **every}.items()}
    recovery_keys = {**KEYS, "encryption-at-rest": generations}
    name = SnapshotKeys(UID).recovery_keys("2027-01", f"{key.hex()[:4]}{len(every)}")
    machines.store.put(name, machines.store.wrap(json.dumps(recovery_keys).encode()))


def put_bytes(machines: Restorable, key: str, value: bytes) -> None:
    """Write a binary value, which cannot be passed as a command-line argument."""
    context = machines.machines["member-1"]
    tool = cluster(context).etcdctl
    command = [
        str(tool.binary), f"--endpoints={client_url(context.machine.address)}",
        f"--cacert={tool.certificate_authority}", f"--cert={tool.certificate}", f"--key={tool.key}", "put", key,
    ]  # fmt: skip
    subprocess.run(command, input=value, check=True, capture_output=True, timeout=30)
