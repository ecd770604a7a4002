"""A snapshot leaves one stack as a file and goes into another, with the keys that reading it takes."""

import json
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.cli import recovery_keys, secretbox
from kube_ha.cli.object_store import ClusterStorage
from kube_ha.cli.refused import RefusedError
from kube_ha.control_plane import recovery
from kube_ha.node.agent.backup.recovery_keys import SECRETS
from kube_ha.node.kubernetes import encryption
from tests.support.restore.machines import UID
from tests.support.restore.other_stack import BOX, BOX_KEY, KEYS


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
    file, memory = tmp_path / "keys.json", ClusterStorage(UID, store)
    assert recovery_keys.export_keys(memory, file) == 0
    assert (file.read_text(), file.stat().st_mode & 0o777) == ("unwrapped new", 0o600)
    with pytest.raises(RefusedError, match="already exists; choose another file name"):
        recovery_keys.export_keys(memory, file)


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
    assert secretbox.verify_key(BOX_KEY, change(BOX)) is (change(BOX) == BOX)
    assert not secretbox.verify_key(BOX_KEY[::-1], BOX)


def test_a_stack_adopts_what_kubeadm_keeps_on_a_master(tmp_path: Path) -> None:
    names = ("ca.crt", "ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.pub", "sa.key")
    for name in names:
        (tmp_path / name).write_text(f"PEM of {name}")
    keys = recovery.parse(recovery_keys.from_kubeadm_pki(tmp_path))
    assert keys["kubernetes-ca"] == {"certificate": "PEM of ca.crt", "key": "PEM of ca.key"}
    assert keys["service-account"] == {"public": "PEM of sa.pub", "key": "PEM of sa.key"}
    assert encryption.render(keys["encryption-at-rest"])
    (tmp_path / "sa.key").unlink()
    with pytest.raises(FileNotFoundError, match=r"sa\.key"):
        recovery_keys.from_kubeadm_pki(tmp_path)
