"""The restore drill with a real etcd, a real API server that serves it, and a throwaway pair beside them."""

import base64
import json
import os
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from kube_ha.cli.etcd_file import summarize
from kube_ha.node.agent.backup import restore_drill, throwaway, undelete
from kube_ha.node.agent.backup.throwaway import ControlPlaneInputs
from kube_ha.node.agent.base.kubectl import KubectlError
from kube_ha.node.etcd.snapshots import Request
from kube_ha.node.kubernetes import encryption, secretbox
from tests.support.snapshots.live_cluster import KEYS, Live, flipped, live, stored

__all__ = ["live", "stored"]

pytestmark = pytest.mark.timeout(400)


def test_a_good_snapshot_is_proven_with_its_secrets_and_nothing_is_left_of_the_drill(live: Live) -> None:
    proof = live.proof(live.filled)
    assert proof.proven, proof.message
    assert "changed since" in proof.message
    assert "kube_ha_restore_drill_proven 1" in live.context.metrics.render()
    assert "proof" not in live.context.warnings

    assert list((live.context.paths.state / "snapshots").iterdir()) == []
    everything = subprocess.run(["ps", "-eo", "args"], capture_output=True, text=True, check=True).stdout
    assert str(live.context.paths.state / "snapshots") not in everything


@pytest.mark.parametrize(
    "damage", [lambda content: content[:-5000], flipped, lambda _: b""], ids=["truncated", "bit flipped", "empty"]
)
def test_a_snapshot_that_was_damaged_in_the_store_is_found(live: Live, damage: Callable[[bytes], bytes]) -> None:
    proof = live.proof(live.damaged(live.filled, damage))
    assert not proof.proven
    assert "sha256" in proof.message


def test_a_snapshot_of_another_cluster_is_found(live: Live) -> None:
    proof = live.proof(live.empty)
    assert not proof.proven
    assert "of another cluster" in proof.message


def test_a_lost_encryption_key_is_found(live: Live, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    other = tmp_path / "encryption.json"
    other.write_text(json.dumps(encryption.render({"key1": base64.b64encode(os.urandom(32)).decode()})))
    kit = ControlPlaneInputs(**{**live.kit.__dict__, "encryption": other})
    monkeypatch.setattr(restore_drill, "control_plane_inputs", lambda context: kit)
    proof = live.proof(live.filled)
    assert not proof.proven
    assert "secrets" in proof.message


def test_the_key_that_opens_a_snapshots_secrets_is_known_without_an_api_server(live: Live, tmp_path: Path) -> None:
    snapshot = tmp_path / "snapshot.db"
    snapshot.write_bytes(live.context.cloud.get(KEYS.database(live.filled))[0])
    secret = summarize(snapshot).secret
    assert secret is not None
    prefix, box = b"k8s:enc:secretbox:v1:key1:", secret.removeprefix(b"k8s:enc:secretbox:v1:key1:")
    assert secret.startswith(prefix)
    (kept,) = json.loads(live.kit.encryption.read_text())["resources"][0]["providers"][0]["secretbox"]["keys"]
    assert secretbox.verify_key(base64.b64decode(kept["secret"]), box)
    assert not secretbox.verify_key(bytes(32), box)


def test_the_api_server_of_a_drill_writes_for_nobody(live: Live, tmp_path: Path) -> None:
    snapshot = tmp_path / "snapshot.db"
    snapshot.write_bytes(live.context.cloud.get(KEYS.database(live.filled))[0])
    with throwaway.open_snapshot(live.kit, snapshot, tmp_path) as restored:
        assert restored.get("configmap", "settings") is not None
        with pytest.raises(KubectlError, match="cannot create resource"):
            restored("create", "configmap", "mine")


def test_a_bad_newest_snapshot_is_a_concern_of_the_machine(live: Live) -> None:
    cloud = live.context.cloud
    content = cloud.get(KEYS.database(live.filled))[0]
    cloud.put(KEYS.database(live.filled), flipped(content))
    live.proof(live.filled)
    assert "is not good" in live.context.warnings["proof"]
    assert "kube_ha_restore_drill_proven 0" in live.context.metrics.render()
    cloud.put(KEYS.database(live.filled), content)
    live.proof(live.filled)
    assert "proof" not in live.context.warnings


def test_a_deleted_namespace_comes_back_and_nothing_else_changes(live: Live) -> None:
    for what in ("secret/login", "configmap/settings"):
        live.kubectl("delete", what)
    live.kubectl("create", "configmap", "settings", "--from-literal=k=mine")
    context, ask = live.context, Request(id="r", namespace="default", snapshot=live.filled)
    planned = undelete.handle_request(context, ask)
    assert planned.error is None
    assert planned.report[0] == "brings back 1 Secret"
    assert live.kubectl.get("secret", "login") is None, "nothing is made before it was confirmed"
    done = undelete.handle_request(context, ask.model_copy(update={"carry_out": True}))
    assert done.report == ("brought back 1 Secret",)
    assert live.kubectl("get", "secret", "login", "--output=jsonpath={.data.password}") == "dg=="
    assert live.kubectl("get", "configmap", "settings", "--output=jsonpath={.data.k}") == "mine"
    assert undelete.handle_request(context, ask).report == ("brings back nothing",)


@pytest.mark.parametrize(
    ("asked", "words"),
    [
        ({"namespace": "--all-namespaces"}, "NAMESPACE=--all-namespaces: no name of a namespace"),
        ({"object": "web", "namespace": "default"}, "accepted: kind/name"),
        ({}, "nothing is named"),
        ({"namespace": "never-there"}, "namespace never-there: not in "),
    ],
)
def test_what_cannot_come_back_is_told_whoever_asked(live: Live, asked: dict[str, str], words: str) -> None:
    answer = undelete.handle_request(live.context, Request(id="r", snapshot=live.filled, **asked))
    assert words in str(answer.error)
