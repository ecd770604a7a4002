"""Export of recovery keys from one stack and their import into another."""

import json
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.cli.backup import recovery_keys
from kube_ha.cli.keys import secretbox
from kube_ha.control_plane import recovery
from kube_ha.node.backup.recovery_keys import SECRETS
from kube_ha.node.keys import encryption
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from tests.support.restore.machines import UID
from tests.support.restore.other_stack import BOX, BOX_KEY, KEYS


def test_agent_and_program_agree_on_the_recovery_key_names() -> None:
    assert set(SECRETS) == set(recovery.FIELDS)
    assert recovery.parse(json.dumps(KEYS)) == KEYS
    assert recovery.parse(None) == {}


@pytest.mark.parametrize("name", KEYS)
def test_incomplete_keys_are_refused_without_leaking_them(name: str) -> None:
    without = {other: fields for other, fields in KEYS.items() if other != name}
    wrong: list[Any] = [{**KEYS, name: {}}, {**KEYS, name: "text"}, without, [], 7]
    for broken in wrong:
        with pytest.raises(recovery.RecoveryKeysError, match=name) as refused:
            recovery.parse(json.dumps(broken))
        assert "'s key" not in str(refused.value)
    with pytest.raises(recovery.RecoveryKeysError, match="does not match any of the numbered encryption keys"):
        recovery.parse(json.dumps({**KEYS, "encryption-at-rest": {"key": "c", "key1": "a", "key2": "b"}}))
    with pytest.raises(recovery.RecoveryKeysError, match="not valid JSON"):
        recovery.parse("secret" + json.dumps(KEYS))


def test_export_writes_the_newest_keys_to_a_new_private_file(tmp_path: Path) -> None:
    store = Mock(get=lambda key: (key.encode(), "etag"), unwrap=lambda wrapped: b"unwrapped " + wrapped)
    store.list.return_value = [SimpleNamespace(key="new", modified=2), SimpleNamespace(key="old", modified=1)]
    file, storage = tmp_path / "keys.json", ClusterStorage(UID, store)
    assert recovery_keys.export_keys(storage, file) == 0
    assert (file.read_text(), file.stat().st_mode & 0o777) == ("unwrapped new", 0o600)
    with pytest.raises(RefusedError, match=r"already exists\. Choose another file name"):
        recovery_keys.export_keys(storage, file)


def stack_with(*resources: object) -> Mock:
    """Return a mock `Engine` for a stack with these resources."""
    return Mock(stack="new", resources=lambda: list(resources), read=Mock(return_value=""))


def test_stack_continues_at_the_generation_of_the_adopted_keys(tmp_path: Path) -> None:
    file, engine = tmp_path / "keys.json", stack_with()
    file.write_text(json.dumps({**KEYS, "encryption-at-rest": {"key": "b", "key1": "a", "key2": "b"}}))
    assert recovery_keys.adopt(engine, file) == 0
    settings = [" ".join(call.args[:-2]) for call in engine.read.mock_calls if "recovery:keys" not in call.args]
    assert settings == [
        "config rm kube-ha:keys",
        "config set --path kube-ha:keys.signing 2",
        "config set --path kube-ha:keys.trusted[0] 2",
    ]


def test_keys_can_be_adopted_only_before_the_first_up(tmp_path: Path) -> None:
    file = tmp_path / "keys.json"
    file.write_text(json.dumps(KEYS))
    engine = stack_with()
    assert recovery_keys.adopt(engine, file) == 0
    (call,) = engine.read.mock_calls
    assert call.args == ("config", "set", "--secret", "recovery:keys", "--stack", "new"), "no key among arguments"
    assert json.loads(call.kwargs["typed"]) == KEYS
    with pytest.raises(RefusedError, match="is already deployed, and its keys cannot be replaced"):
        recovery_keys.adopt(stack_with(SimpleNamespace()), file)
    file.write_text("{}")
    with pytest.raises(RefusedError, match=r"kubernetes-ca\.certificate"):
        recovery_keys.adopt(engine, file)
    with pytest.raises(
        RefusedError, match=r"absent\.json: No such file or directory\. .*`kube-ha recovery-keys` on the original"
    ):
        recovery_keys.adopt(engine, tmp_path / "absent.json")


@pytest.mark.parametrize(
    "change", [lambda box: box, lambda box: box[:-1] + b"?", lambda box: box[:30], lambda box: b""]
)
def test_secretbox_verifies_only_with_its_key_and_unchanged_content(change: Callable[[bytes], bytes]) -> None:
    assert secretbox.verify_key(BOX_KEY, change(BOX)) is (change(BOX) == BOX)
    assert not secretbox.verify_key(BOX_KEY[::-1], BOX)


def test_keys_are_read_from_a_kubeadm_pki_directory(tmp_path: Path) -> None:
    names = ("ca.crt", "ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.pub", "sa.key")
    for name in names:
        (tmp_path / name).write_text(f"PEM of {name}")
    keys = recovery.parse(recovery_keys.from_kubeadm_pki(tmp_path))
    assert keys["kubernetes-ca"] == {"certificate": "PEM of ca.crt", "key": "PEM of ca.key"}
    assert keys["service-account"] == {"public": "PEM of sa.pub", "key": "PEM of sa.key"}
    assert encryption.render(encryption.keys_by_name(keys["encryption-at-rest"]))
    (tmp_path / "sa.key").unlink()
    with pytest.raises(FileNotFoundError, match=r"sa\.key"):
        recovery_keys.from_kubeadm_pki(tmp_path)
