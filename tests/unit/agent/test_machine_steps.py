"""Volume, artifacts, secrets, identity: what they refuse, and what they do when the cloud is silent."""

import hashlib
from pathlib import Path

import pytest

from kube_ha.node.agent.cloud import AccessDeniedError, CloudError, Instance
from kube_ha.node.agent.etcd.folders import Folders
from kube_ha.node.agent.etcd.secrets import Secrets
from kube_ha.node.agent.machine.artifacts import Artifacts
from kube_ha.node.agent.machine.identity import complete, load_instance
from kube_ha.node.agent.machine.volume import signatures
from kube_ha.node.agent.step import Context, StepError
from kube_ha.node.agent.steps import steps_of
from kube_ha.node.boot.machine import Artifact, Peer
from kube_ha.node.etcd.etcd import Files
from kube_ha.node.etcd.membership import Data
from kube_ha.toolchain import cache
from tests.support.agent.fixtures import World, document
from tests.support.agent.memory_cloud import MemoryCloud
from tests.support.agent.recorded import cloud_of

INSTANCE = Instance("i-1", "masters", "master-1", "zone-a", "10.0.1.21", "t", "t", "cloud:///i-1")


def test_a_device_that_cannot_be_read_is_not_taken_for_a_blank_one(tmp_path: Path) -> None:
    with pytest.raises(StepError, match="cannot be read"):
        signatures(tmp_path / "absent")


@pytest.fixture(autouse=True)
def no_etcd(monkeypatch):
    """These steps never run the etcd binaries that a machine's folder links to."""
    monkeypatch.setattr(cache, "binary", Path)


@pytest.fixture
def context(world: World) -> Context:
    """A member that has its certificates, and whose document names a tool."""
    made, digest = world.machine("member-1"), hashlib.sha256(b"content").hexdigest()
    artifact = Artifact(name="tool", key="artifacts/tool", sha256=digest, path="/opt/tool", executable=True)
    made.cloud.put(artifact.key, b"content")
    made.machine = made.machine.model_copy(update={"artifacts": (artifact,)})
    return made


def test_an_artifact_with_another_checksum_is_not_put_in_place(context: Context) -> None:
    context.cloud.put("artifacts/tool", b"something else")
    with pytest.raises(StepError, match=r"artifacts/tool: sha256 is [0-9a-f]{64}, the machine document says ed7002"):
        Artifacts().run(context)
    assert list((context.paths.root / "opt").glob("*tool*")) == []


def test_an_artifact_that_is_there_is_not_fetched_again(context: Context) -> None:
    Artifacts().run(context)
    assert (context.paths.root / "opt/tool").stat().st_mode & 0o777 == 0o755
    cloud_of(context).down = True
    Artifacts().run(context)


def test_an_artifact_that_was_changed_is_fetched_again(context: Context) -> None:
    Artifacts().run(context)
    (context.paths.root / "opt/tool").write_bytes(b"changed")
    Artifacts().run(context)
    assert (context.paths.root / "opt/tool").read_bytes() == b"content"


def test_certificates_that_are_good_serve_while_the_cloud_is_silent(context: Context) -> None:
    before = Files(context.paths.etcd_configuration).certificate("peer").read_bytes()
    cloud_of(context).down = True
    Secrets().run(context)
    assert Files(context.paths.etcd_configuration).certificate("peer").read_bytes() == before


def test_without_certificates_a_silent_cloud_is_an_error(context: Context) -> None:
    Files(context.paths.etcd_configuration).certificate("peer").unlink()
    cloud_of(context).down = True
    with pytest.raises(CloudError):
        Secrets().run(context)


def test_a_role_that_may_not_read_a_secret_says_so(context: Context, world: World) -> None:
    del world.secrets["etcd-peer-ca"]
    with pytest.raises(AccessDeniedError, match="etcd-peer-ca"):
        Secrets().run(context)


def test_keys_are_readable_by_root_and_etcd_only(world: World) -> None:
    files = Files(world.machine("member-1").paths.etcd_configuration)
    assert {files.key(leaf).stat().st_mode & 0o777 for leaf in ("server", "peer", "client")} == {0o640}


def test_the_cloud_completes_what_the_document_leaves_open() -> None:
    open_ended = document("", ()).model_copy(update={"zone": "", "address": ""})
    machine = complete(open_ended, INSTANCE)
    assert (machine.name, machine.zone, machine.address) == ("master-1", "zone-a", "10.0.1.21")
    assert machine.provider_id == INSTANCE.provider_id


def test_a_rebooted_machine_knows_who_it_is_while_the_cloud_is_silent(tmp_path: Path) -> None:
    cloud = MemoryCloud(INSTANCE)
    assert load_instance(cloud, tmp_path) == INSTANCE
    cloud.down = True
    assert load_instance(cloud, tmp_path) == INSTANCE
    with pytest.raises(CloudError):
        load_instance(cloud, tmp_path / "new")


def test_folders_say_whose_data_they_hold_and_only_a_log_is_data(tmp_path: Path) -> None:
    folders, data = Folders(tmp_path), Data("u-1", 2, 0xABC)
    (folders.path(data) / "member" / "snap").mkdir(parents=True)
    assert folders.data("u-1") is None
    (folders.path(data) / "member" / "wal").mkdir()
    (folders.path(data) / "member" / "wal" / "0.wal").touch()
    assert folders.data("u-1") == data
    with pytest.raises(StepError, match="refusing to clear"):
        folders.clear(data)
    kept = folders.set_aside(data)
    assert folders.data("u-1") is None
    assert (kept / "member" / "wal" / "0.wal").exists()


def test_a_machine_takes_its_address_only_once_it_has_its_volume_from_the_machine_before() -> None:
    """A group launches the successor while the one that ends still serves."""
    names = [
        step.name for step in steps_of(document("member-1", (Peer(name="member-1", zone="z", address="10.0.1.21"),)))
    ]
    assert names.index("volume") < names.index("identity") < names.index("etcd")
