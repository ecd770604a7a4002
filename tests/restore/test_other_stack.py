"""A snapshot leaves one stack as a file and goes into another, with the keys that reading it takes."""

import base64
import json
import subprocess
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.cli import recovery_keys
from kube_ha.cli.fetch_snapshot import fetch
from kube_ha.cli.object_store import Memory
from kube_ha.cli.refused import RefusedError
from kube_ha.control_plane import recovery
from kube_ha.node.agent.backup.recovery_keys import SECRETS
from kube_ha.node.agent.etcd.member import cluster
from kube_ha.node.etcd.etcd import client_url
from kube_ha.node.etcd.record import Keys
from kube_ha.node.etcd.snapshots import SnapshotKeys
from kube_ha.node.kubernetes import encryption, secretbox
from tests.restore.case import restoring
from tests.restore.machines import UID, Restorable

BOX_KEY = bytes.fromhex("1b27556473e985d462cd51197a9a46c76009549eac6474f206c4ee0844f68389")
BOX = bytes.fromhex(
    "69696ee955b62b73cd62bda875fc73d68219e0036b7a0b37f3ffc7703f9400e52a7dfb4b3d3305d98e993b9f48681273c29650ba32fc76ce48"
    "332ea7164d96a4476fb8c531a1186ac0dfc17c98dce87b4da7f011ec48c97271d2c20f9b928fe2270d6fb863d51738b48eeee314a7cc8ab932"
    "164548e526ae90224368517acfeabd6bb3732bc0e9da99832b61ca01b6de56244a9e88d5f9b37973f622a43d14a6599b1f654cb45a74e355a5"
)
"""NaCl's own example of a secretbox: nonce, tag, text."""

KEYS = {name: {field: f"{name}'s {field}" for field in fields} for name, fields in recovery.FIELDS.items()}


@pytest.mark.timeout(240)
def test_a_file_is_restored_where_its_cluster_never_was(machines: Restorable, tmp_path: Path) -> None:
    file = tmp_path / "brought.db"
    machines.put("k", "of the old stack")
    with restoring(machines, "three voters", "restore of another stack's file", "its content") as snapshot:
        assert fetch(machines.memory, None, file) == 0
        assert file.stat().st_mode & 0o077 == 0
        with pytest.raises(RefusedError, match="already exists"):
            fetch(machines.memory, None, file)
        machines.put("k", "of the new stack")
        # As in another stack: its store knows nothing of that snapshot.
        for key in (SnapshotKeys(UID).database(snapshot.name), SnapshotKeys(UID).metadata(snapshot.name)):
            machines.store.delete(key)
        assert machines.restore(source=file, dry_run=True) == 0
        assert not machines.store.list(Keys(UID).restore)
        assert machines.restore(source=file, yes=True) == 0
        machines.heal()
    assert machines.values("k") == {"of the old stack"}


def test_a_damaged_file_and_a_damaged_snapshot_are_refused(machines: Restorable, tmp_path: Path) -> None:
    file = tmp_path / "brought.db"
    snapshot = machines.snapshot()
    content = machines.content(snapshot)
    file.write_bytes(content[:5000] + b"?" + content[5001:])
    with pytest.raises(RefusedError, match="bytes are missing or were changed"):
        machines.restore(source=file, yes=True)
    with pytest.raises(RefusedError, match="No such file"):
        machines.restore(source=tmp_path / "none.db", yes=True)
    with pytest.raises(RefusedError, match="give one of them"):
        machines.restore(source=file, snapshot=snapshot.name, yes=True)
    machines.damage(snapshot, file.read_bytes())
    with pytest.raises(RefusedError, match="bytes are missing or were changed"):
        fetch(machines.memory, None, tmp_path / "fetched.db")
    assert [path.name for path in tmp_path.iterdir() if "fetched" in path.name] == []


def test_a_file_whose_secrets_need_another_key_is_refused_before_anything_stops(
    machines: Restorable, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """Also by a dry run, which names what else comes along."""
    file = tmp_path / "brought.db"
    put_bytes(machines, "/registry/secrets/default/login", b"k8s:enc:secretbox:v1:key1:" + BOX)
    machines.put("/registry/minions/old-worker")
    machines.put("/registry/minions/gone")
    machines.etcdctl("member-1", "del", "/registry/minions/gone")
    machines.snapshot()
    fetch(machines.memory, None, file)
    keep_key(machines, bytes(32))
    for dry_run in (True, False):
        with pytest.raises(RefusedError, match="a key that this stack does not have"):
            machines.restore(source=file, dry_run=dry_run, yes=True)
    assert not machines.store.list(Keys(UID).restore)
    keep_key(machines, BOX_KEY)
    capsys.readouterr()
    assert machines.restore(source=file, dry_run=True) == 0
    said = capsys.readouterr().err
    assert "the stack's own open its Secrets" in said
    assert "Nodes: old-worker\n" in said
    keep_key(machines, bytes(32), key1=BOX_KEY, key2=bytes(32))
    assert machines.restore(source=file, dry_run=True) == 0, "the file is from before a rotation"


def keep_key(machines: Restorable, key: bytes, **every: bytes) -> None:
    """The stack's key for Secrets, and those of all generations after a rotation, as its masters keep them."""
    generations = {name: base64.b64encode(one).decode() for name, one in {"key": key, **every}.items()}
    kept = {**KEYS, "encryption-at-rest": generations}
    name = SnapshotKeys(UID).recovery_keys("2027-01", f"{key.hex()[:4]}{len(every)}")
    machines.store.put(name, machines.store.wrap(json.dumps(kept).encode()))


def put_bytes(machines: Restorable, key: str, value: bytes) -> None:
    """Put what no command line can hold."""
    context = machines.machines["member-1"]
    tool = cluster(context).etcdctl
    command = [
        str(tool.binary), f"--endpoints={client_url(context.machine.address)}",
        f"--cacert={tool.certificate_authority}", f"--cert={tool.certificate}", f"--key={tool.key}", "put", key,
    ]  # fmt: skip
    subprocess.run(command, input=value, check=True, capture_output=True, timeout=30)


def test_the_keys_that_machines_keep_are_those_that_a_stack_adopts() -> None:
    assert set(SECRETS) == set(recovery.FIELDS)
    assert recovery.parse(json.dumps(KEYS)) == KEYS
    assert recovery.parse(None) == {}


@pytest.mark.parametrize("name", KEYS)
def test_keys_that_are_not_whole_are_refused_without_being_told(name: str) -> None:
    without = {other: fields for other, fields in KEYS.items() if other != name}
    wrong: list[Any] = [{**KEYS, name: {}}, {**KEYS, name: "text"}, without, [], 7]
    for broken in wrong:
        with pytest.raises(recovery.RecoveryKeysError, match=name) as refused:
            recovery.parse(json.dumps(broken))
        assert "'s key" not in str(refused.value)
    with pytest.raises(recovery.RecoveryKeysError, match="none of the generations"):
        recovery.parse(json.dumps({**KEYS, "encryption-at-rest": {"key": "c", "key1": "a", "key2": "b"}}))
    with pytest.raises(recovery.RecoveryKeysError, match="not JSON"):
        recovery.parse("secret" + json.dumps(KEYS))


def test_the_newest_keys_go_into_a_file_of_their_owners_and_over_no_other(tmp_path: Path) -> None:
    store = Mock(get=lambda key: (key.encode(), "etag"), unwrap=lambda wrapped: b"unwrapped " + wrapped)
    store.list.return_value = [SimpleNamespace(key="new", modified=2), SimpleNamespace(key="old", modified=1)]
    file, memory = tmp_path / "keys.json", Memory(UID, store)
    assert recovery_keys.write(memory, file) == 0
    assert (file.read_text(), file.stat().st_mode & 0o777) == ("unwrapped new", 0o600)
    with pytest.raises(RefusedError, match="already exists; choose another file name"):
        recovery_keys.write(memory, file)


def stack_with(*resources: object) -> Mock:
    """Its `Engine`."""
    return Mock(stack="new", resources=lambda: list(resources), read=Mock(return_value=""))


def test_a_stack_goes_on_at_the_generation_of_the_keys_that_it_adopts(tmp_path: Path) -> None:
    file, engine = tmp_path / "keys.json", stack_with()
    file.write_text(json.dumps({**KEYS, "encryption-at-rest": {"key": "b", "key1": "a", "key2": "b"}}))
    assert recovery_keys.adopt(engine, file) == 0
    settings = [" ".join(one.args[:-2]) for one in engine.read.mock_calls if "recovery:keys" not in one.args]
    assert settings == [
        "config rm kube-ha:keys",
        "config set --path kube-ha:keys.signing 2",
        "config set --path kube-ha:keys.trusted[0] 2",
    ]


def test_a_stack_adopts_keys_only_before_it_is_up(tmp_path: Path) -> None:
    file = tmp_path / "keys.json"
    file.write_text(json.dumps(KEYS))
    engine = stack_with()
    assert recovery_keys.adopt(engine, file) == 0
    (said,) = engine.read.mock_calls
    assert said.args == ("config", "set", "--secret", "recovery:keys", "--stack", "new"), "no key among arguments"
    assert json.loads(said.kwargs["typed"]) == KEYS
    with pytest.raises(RefusedError, match="has its own keys already"):
        recovery_keys.adopt(stack_with(SimpleNamespace()), file)
    file.write_text("{}")
    with pytest.raises(RefusedError, match=r"kubernetes-ca\.certificate"):
        recovery_keys.adopt(engine, file)
    with pytest.raises(RefusedError, match=r"absent\.json: No such file or directory; recovery-keys of the other"):
        recovery_keys.adopt(engine, tmp_path / "absent.json")


@pytest.mark.parametrize(
    "change", [lambda box: box, lambda box: box[:-1] + b"?", lambda box: box[:30], lambda box: b""]
)
def test_a_key_opens_its_own_box_as_it_was_closed(change: Callable[[bytes], bytes]) -> None:
    assert secretbox.opens(BOX_KEY, change(BOX)) is (change(BOX) == BOX)
    assert not secretbox.opens(BOX_KEY[::-1], BOX)


def test_a_stack_adopts_what_kubeadm_keeps_on_a_master(tmp_path: Path) -> None:
    names = ("ca.crt", "ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.pub", "sa.key")
    for name in names:
        (tmp_path / name).write_text(f"PEM of {name}")
    keys = recovery.parse(recovery_keys.of_kubeadm(tmp_path))
    assert keys["kubernetes-ca"] == {"certificate": "PEM of ca.crt", "key": "PEM of ca.key"}
    assert keys["service-account"] == {"public": "PEM of sa.pub", "key": "PEM of sa.key"}
    assert encryption.render(keys["encryption-at-rest"])
    (tmp_path / "sa.key").unlink()
    with pytest.raises(FileNotFoundError, match=r"sa\.key"):
        recovery_keys.of_kubeadm(tmp_path)
