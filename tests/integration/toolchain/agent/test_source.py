"""Tests of the agent bundle and of the rendered etcd configuration."""

import hashlib
import json
import os
import subprocess
import sys
import tarfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import pytest

from kube_ha.node.agent import __main__
from kube_ha.node.backup import bucket_copy
from kube_ha.node.base.machine import Etcd, Peer
from kube_ha.node.clouds import local as local_cloud
from kube_ha.node.etcd.etcd import Files, Start, configuration, unit
from kube_ha.node.workers import draining, worker, worker_drain, worker_files
from kube_ha.toolchain.machines import bundle
from kube_ha.toolchain.machines.bundle import build

ME = Peer(name="member-1", zone="zone-a", address="10.0.1.11")
FILES = Files(Path("/etc/kube-ha/etcd"))
DATA = Path("/var/lib/etcd/u-1-a")


def options(*, existing: bool = False) -> dict[str, object]:
    etcd = Etcd(members=(ME,), heartbeat_ms=40, election_ms=400)
    rendered: dict[str, object] = json.loads(configuration(ME, etcd, FILES, Start(DATA, "member-1=u", "t", existing)))
    return rendered


@pytest.fixture
def package(tmp_path: Path) -> Path:
    """A small source tree that builds quickly."""
    folder = tmp_path / "kube_ha" / "node"
    (folder / "agent").mkdir(parents=True)
    (folder / "agent/__main__.py").write_text("import kube_ha.node.b\ndef late():\n    from kube_ha.node import a, c\n")
    (folder / "b.py").write_text("b = 1\n")
    (folder / "a.py").write_text("a = 1\n")
    return folder


def test_the_same_source_gives_the_same_bundle(package: Path, tmp_path: Path) -> None:
    first = build(tmp_path / "one", package, tmp_path)
    os.utime(package / "a.py", (1, 1))
    assert build(tmp_path / "other", package, tmp_path).sha256 == first.sha256
    (package / "a.py").write_text("a = 2\n")
    assert build(tmp_path / "one", package, tmp_path).sha256 != first.sha256


def test_a_bundle_is_built_once(package: Path, tmp_path: Path) -> None:
    first = build(tmp_path / "kept", package, tmp_path)
    with mock.patch.object(bundle, "bare", side_effect=AssertionError):
        assert build(tmp_path / "kept", package, tmp_path) == first
        (package / "a.py").write_text("a = 2\n")
        with pytest.raises(AssertionError):
            build(tmp_path / "kept", package, tmp_path)


@pytest.mark.parametrize("damage", [b"", b"\0", b"\xff", b"../a"])
@pytest.mark.parametrize("pattern", ["*.tar", f"{bundle.BUILT}*"])
def test_damaged_bundle_is_rebuilt(package: Path, tmp_path: Path, pattern: str, damage: bytes) -> None:
    made = build(tmp_path / "kept", package, tmp_path)
    content = made.file.read_bytes()
    next((tmp_path / "kept").glob(pattern)).write_bytes(damage)
    assert build(tmp_path / "kept", package, tmp_path) == made
    assert made.file.read_bytes() == content


def test_old_build_markers_are_deleted_but_bundles_are_kept(package: Path, tmp_path: Path) -> None:
    made = build(tmp_path / "kept", package, tmp_path)
    (old,) = (tmp_path / "kept").glob(f"{bundle.BUILT}*")
    os.utime(old, (1, 1))
    (package / "a.py").write_text("a = 2\n")
    build(tmp_path / "kept", package, tmp_path)
    assert (old.exists(), made.file.exists()) == (False, True)  # a stack's state names the bundle's file


def test_concurrent_builds_do_not_interfere(package: Path, tmp_path: Path) -> None:
    (package / "c.py").write_text("c = 1\n" * 2000)
    with ThreadPoolExecutor(8) as pool:
        made = list(pool.map(lambda _: build(tmp_path / "kept", package, tmp_path), range(32)))
    assert {hashlib.sha256(one.file.read_bytes()).hexdigest() for one in made} == {made[0].sha256}
    assert len(list((tmp_path / "kept").iterdir())) == 2


def names_in(made):
    with tarfile.open(made.file) as archive:
        return set(archive.getnames())


def test_a_module_that_no_machine_imports_does_not_change_the_bundle(package, tmp_path):
    before = build(tmp_path / "kept", package, tmp_path)
    (package / "parser.py").write_text("unused = 1\n")
    assert build(tmp_path / "kept", package, tmp_path) == before
    assert names_in(before) == {f"kube_ha/node/{name}.py" for name in ("a", "b", "agent/__main__")}


IMPORT_ALL = """
import ast, importlib, pathlib, sys
for file in pathlib.Path(sys.argv[1]).rglob("*.py"):
    for node in ast.walk(ast.parse(file.read_text())):
        if isinstance(node, ast.ImportFrom) and node.module.startswith("kube_ha"):
            exec(ast.unparse(node))
from kube_ha.node.platforms import PLATFORMS
print(*PLATFORMS)
"""


@pytest.mark.parametrize("cloud", ["aws", "hosts", "local"])
def test_bundle_runs_without_the_repository(cloud, tmp_path):
    with tarfile.open(build(tmp_path / "kept", cloud=cloud).file) as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(tmp_path)  # noqa: S202

    def python(*arguments):
        options = {"cwd": "/", "env": {"PYTHONPATH": str(tmp_path)}, "text": True}
        return subprocess.check_output([sys.executable, *arguments], **options)

    assert "kube-ha-agent" in python("-m", "kube_ha.node.agent", "--help")
    assert python("-c", IMPORT_ALL, tmp_path).split() == [cloud]
    assert (tmp_path / "kube_ha/node/hosts/__main__.py").exists() == (cloud == "hosts")


@pytest.mark.parametrize("cloud", ["aws", "hosts", "local"])
def test_the_workers_program_needs_only_the_standard_library(cloud, tmp_path):
    built = build(tmp_path / "kept", cloud=cloud, is_worker=cloud != "hosts")
    subprocess.run(["tar", "-xf", built.file, "-C", tmp_path], check=True)
    code = "import kube_ha.node.workers.__main__, kube_ha.node.network.api_failover"
    result = subprocess.run([sys.executable, "-E", "-S", "-c", code], cwd=tmp_path, capture_output=True, check=False)
    assert (result.returncode, result.stderr) == (0, b"")


def test_a_script_travels_with_its_module_and_its_comments_change_nothing(package, tmp_path):
    (package / "b.sh").write_text("echo b\n")
    first = build(tmp_path / "kept", package, tmp_path)
    assert "kube_ha/node/b.sh" in names_in(first)
    (package / "b.sh").write_text("# A remark.\necho b\n")
    assert build(tmp_path / "kept", package, tmp_path) == first
    (package / "b.sh").write_text("echo c\n")
    assert build(tmp_path / "kept", package, tmp_path) != first


@pytest.mark.parametrize("module", [worker, worker_files, draining, worker_drain, local_cloud, bucket_copy])
def test_control_plane_nodes_on_aws_do_not_receive_the_code_of_other_machines(module, tmp_path):
    assert f"{module.__name__.replace('.', '/')}.py" not in names_in(build(tmp_path / "kept", cloud="aws"))


def test_child_processes_do_not_inherit_pythonpath(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    monkeypatch.setattr(__main__, "create_context", lambda *_: sys.exit(subprocess.check_output(["env"])))
    with pytest.raises(SystemExit) as started:
        __main__.main(["steps"])
    assert b"PATH=" in started.value.code
    assert b"PYTHONPATH" not in started.value.code


@pytest.mark.parametrize("module", ["etcd.hand_over", "kubernetes.shutdown"])
def test_stop_commands_import_no_third_party_library(module: str) -> None:
    code = f"import sys, kube_ha.node.{module}; print('pydantic' in sys.modules, 'cryptography' in sys.modules)"
    answer = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert answer.stdout.split() == ["False", "False"]


def test_etcd_leaves_the_loopback_client_port_to_the_local_proxy() -> None:
    assert options()["listen-client-urls"] == "https://10.0.1.11:2379"
    assert options()["listen-metrics-urls"] == "http://10.0.1.11:2381,http://127.0.0.1:2381"


def test_clients_and_peers_use_different_cas() -> None:
    client, peer = options()["client-transport-security"], options()["peer-transport-security"]
    assert isinstance(client, dict)
    assert isinstance(peer, dict)
    assert client["trusted-ca-file"] != peer["trusted-ca-file"]
    assert client["client-cert-auth"] is peer["client-cert-auth"] is True


def test_a_member_that_joins_never_starts_as_a_new_cluster() -> None:
    assert (options(existing=True)["initial-cluster-state"], options()["initial-cluster-state"]) == ("existing", "new")


def test_systemd_accepts_the_unit(tmp_path: Path) -> None:
    path = tmp_path / "kube-ha-etcd.service"
    path.write_text(unit(Path("/bin/true"), FILES, Path("/var/lib/etcd"), DATA, "/bin/true"))
    answer = subprocess.run(["systemd-analyze", "verify", str(path)], capture_output=True, text=True, check=False)
    assert (answer.returncode, answer.stderr) == (0, "")
