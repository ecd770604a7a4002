"""The restore drill with a real etcd, a real API server that serves it, and a throwaway pair beside them."""

import base64
import json
import os
import secrets
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from kube_ha.cli.etcd_file import summary
from kube_ha.node.agent.backup import restore_drill, throwaway, undelete
from kube_ha.node.agent.backup.restore_drill import drill
from kube_ha.node.agent.backup.snapshot_store import SnapshotStore
from kube_ha.node.agent.backup.throwaway import HOST, Kit, api_command, free_ports, keys, kubeconfig, process, wait
from kube_ha.node.agent.base.kubectl import Kubectl, KubectlError
from kube_ha.node.agent.step import Context
from kube_ha.node.etcd.etcd import client_url
from kube_ha.node.etcd.snapshots import Proof, Request, SnapshotKeys
from kube_ha.node.kubernetes import encryption, secretbox
from kube_ha.node.kubernetes.certificates import authority
from kube_ha.toolchain import cache
from tests.support.agent.authorities import authority_secret
from tests.support.agent.processes import eventually
from tests.support.snapshots import shop
from tests.support.snapshots.fixtures import SnapshotWorld

pytestmark = pytest.mark.timeout(400)

KEYS = SnapshotKeys("u1")


def made(folder: Path, world: SnapshotWorld) -> Kit:
    """What a master has: its keys, its binaries."""
    folder.mkdir()
    key = ec.generate_private_key(ec.SECP256R1())
    (folder / "sa.key").write_bytes(
        key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    (folder / "sa.pub").write_bytes(
        key.public_key().public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
    )
    (folder / "encryption.json").write_text(
        json.dumps(encryption.render({"key1": base64.b64encode(secrets.token_bytes(32)).decode()}))
    )
    return Kit(
        etcd=cache.binary("etcd"), etcdutl=cache.binary("etcdutl"), api_server=cache.binary("kube-apiserver"),
        kubectl=cache.binary("kubectl"), kubernetes_ca=authority(authority_secret("kubernetes"), "kubernetes-ca"),
        etcd_ca=authority(world.secrets["etcd-client-ca"], "etcd-client-ca"),
        service_account_public=folder / "sa.pub", service_account_key=folder / "sa.key",
        encryption=folder / "encryption.json",
    )  # fmt: skip


@dataclass
class Live:
    """A cluster whose API server runs."""

    world: SnapshotWorld
    kit: Kit
    kubectl: Kubectl
    empty: str
    filled: str
    kept: dict[str, bytes]
    """The objects of both snapshots."""

    @property
    def context(self) -> Context:
        return self.world.context("member-1")

    def proof(self, name: str) -> Proof:
        found = SnapshotStore(self.context.cloud, "u1").proof(drill(self.context, name))
        assert found is not None
        return found

    def damaged(self, name: str, change: Callable[[bytes], bytes]) -> str:
        """A copy of a snapshot with its content changed."""
        cloud, number = self.context.cloud, int(name.rpartition("-")[2])
        copy = f"20200101T{secrets.randbelow(240000):06d}Z-{number}"
        content = change(cloud.get(KEYS.database(name))[0])
        cloud.put(KEYS.database(copy), content)
        cloud.put(KEYS.metadata(copy), cloud.get(KEYS.metadata(name))[0])
        return copy


def flipped(content: bytes) -> bytes:
    return content[:20000] + bytes([content[20000] ^ 1]) + content[20001:]


def taken(world: SnapshotWorld, kept: dict[str, bytes]) -> str:
    """A snapshot that is the only one in the store."""
    world.clear()
    world.round("member-1")
    (one,) = SnapshotStore(store := world.store_of("member-1"), "u1").catalogue().snapshots
    kept.update({key(one.name): store.get(key(one.name))[0] for key in (KEYS.database, KEYS.metadata)})
    return one.name


@pytest.fixture(scope="module")
def live(formed: SnapshotWorld, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Live]:
    """Two snapshots: one before the API server ever ran, one with a Secret; then the Secret's neighbour changes."""
    formed.clear()
    if shutil.disk_usage(formed.folder).free < 2 * 1024**3:
        pytest.skip("needs 2 GiB of disk")
    folder = tmp_path_factory.mktemp("live")
    kit, kept = made(folder / "master", formed), {}
    patch = pytest.MonkeyPatch()
    patch.setattr("kube_ha.node.agent.backup.snapshots.FIRST_ROUNDS", -10)
    for step in (restore_drill, undelete):
        patch.setattr(step, "kit", lambda context: kit)
    empty = taken(formed, kept)
    keys(kit, folder)
    (port,) = free_ports(1)
    command = api_command(kit, folder, 0, port)
    command = [part for part in command if not part.startswith(("--etcd-servers", "--authorization"))]
    command += [f"--etcd-servers={client_url(formed.members[0].address)}", "--authorization-mode=AlwaysAllow"]
    # In the foreground, unlike a throwaway one.
    patch.setattr(throwaway, "EXPENDABLE", ())
    try:
        with process("API server", command, folder) as server:
            (folder / "kubeconfig").write_text(json.dumps(kubeconfig(folder, port)))
            kubectl = Kubectl(kit.kubectl, folder / "kubeconfig", f"https://{HOST}:{port}")
            wait(kubectl, {"API server": server}, folder)
            for step in (restore_drill, undelete):
                patch.setattr(step, "local", lambda context: kubectl)
            eventually(lambda: all(kubectl.get("namespace", one) for one in ("default", "kube-system")), "namespaces")
            kubectl("create", "secret", "generic", "login", "--from-literal=password=v")
            kubectl("create", "configmap", "settings", "--from-literal=k=v")
            kubectl.apply([shop.METRICS])
            time.sleep(1.1)
            filled = taken(formed, kept)
            kubectl("patch", "configmap", "settings", "--patch", '{"data": {"k": "later"}}')
            yield Live(formed, kit, kubectl, empty, filled, kept)
    finally:
        patch.undo()


@pytest.fixture(autouse=True)
def stored(live: Live) -> None:
    """Both snapshots are in the store."""
    for key, content in live.kept.items():
        live.context.cloud.put(key, content)


def test_a_good_snapshot_is_proven_with_its_secrets_and_nothing_is_left_of_the_drill(live: Live) -> None:
    proof = live.proof(live.filled)
    assert proof.proven, proof.message
    assert "changed since" in proof.message
    assert "kube_ha_restore_drill_proven 1" in live.context.metrics.render()
    assert "proof" not in live.context.concerns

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
    kit = Kit(**{**live.kit.__dict__, "encryption": other})
    monkeypatch.setattr(restore_drill, "kit", lambda context: kit)
    proof = live.proof(live.filled)
    assert not proof.proven
    assert "secrets" in proof.message


def test_the_key_that_opens_a_snapshots_secrets_is_known_without_an_api_server(live: Live, tmp_path: Path) -> None:
    snapshot = tmp_path / "snapshot.db"
    snapshot.write_bytes(live.context.cloud.get(KEYS.database(live.filled))[0])
    secret = summary(snapshot).secret
    assert secret is not None
    prefix, box = b"k8s:enc:secretbox:v1:key1:", secret.removeprefix(b"k8s:enc:secretbox:v1:key1:")
    assert secret.startswith(prefix)
    (kept,) = json.loads(live.kit.encryption.read_text())["resources"][0]["providers"][0]["secretbox"]["keys"]
    assert secretbox.opens(base64.b64decode(kept["secret"]), box)
    assert not secretbox.opens(bytes(32), box)


def test_the_api_server_of_a_drill_writes_for_nobody(live: Live, tmp_path: Path) -> None:
    snapshot = tmp_path / "snapshot.db"
    snapshot.write_bytes(live.context.cloud.get(KEYS.database(live.filled))[0])
    with throwaway.opened(live.kit, snapshot, tmp_path) as restored:
        assert restored.get("configmap", "settings") is not None
        with pytest.raises(KubectlError, match="cannot create resource"):
            restored("create", "configmap", "mine")


def test_a_bad_newest_snapshot_is_a_concern_of_the_machine(live: Live) -> None:
    cloud = live.context.cloud
    content = cloud.get(KEYS.database(live.filled))[0]
    cloud.put(KEYS.database(live.filled), flipped(content))
    live.proof(live.filled)
    assert "is not good" in live.context.concerns["proof"]
    assert "kube_ha_restore_drill_proven 0" in live.context.metrics.render()
    cloud.put(KEYS.database(live.filled), content)
    live.proof(live.filled)
    assert "proof" not in live.context.concerns


def test_a_deleted_namespace_comes_back_and_nothing_else_changes(live: Live) -> None:
    for what in ("secret/login", "configmap/settings"):
        live.kubectl("delete", what)
    live.kubectl("create", "configmap", "settings", "--from-literal=k=mine")
    context, ask = live.context, Request(id="r", namespace="default", snapshot=live.filled)
    planned = undelete.answered(context, ask)
    assert planned.error is None
    assert planned.report[0] == "brings back 1 Secret"
    assert live.kubectl.get("secret", "login") is None, "nothing is made before it was confirmed"
    done = undelete.answered(context, ask.model_copy(update={"carry_out": True}))
    assert done.report == ("brought back 1 Secret",)
    assert live.kubectl("get", "secret", "login", "--output=jsonpath={.data.password}") == "dg=="
    assert live.kubectl("get", "configmap", "settings", "--output=jsonpath={.data.k}") == "mine"
    assert undelete.answered(context, ask).report == ("brings back nothing",)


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
    answer = undelete.answered(live.context, Request(id="r", snapshot=live.filled, **asked))
    assert words in str(answer.error)
