"""What a machine boots from: cloud-init's user data, systemd's units, containerd's configuration."""

import hashlib
import io
import itertools
import json
import re
import subprocess
import tarfile
from pathlib import Path

import pytest

from kube_ha.node.agent.machine import host, images
from kube_ha.node.agent.step import StepError
from kube_ha.node.balancers import keepalived
from kube_ha.node.boot import cloud_init
from kube_ha.node.boot.cloud_init import AgentSource
from kube_ha.node.boot.machine import Artifact, Machine, Role
from kube_ha.node.etcd import etcd, passthrough
from kube_ha.node.kubernetes import containerd, kubelet
from kube_ha.node.kubernetes.kubelet import Host
from tests.rendering.conftest import BALANCERS, STACKS, Judge, Tool, document

AGENT = AgentSource(
    bundle_key="agent/bundle.tar.gz",
    bundle_sha256="a" * 64,
    libraries_key="artifacts/agent-libraries",
    libraries_sha256="b" * 64,
)
MACHINES = {**STACKS, "balancer": document(Role.BALANCER, BALANCERS[0])}
UNITS = {
    "kubelet.service": kubelet.service(),
    "containerd.service": containerd.service(),
    passthrough.UNIT: passthrough.service(),
    "kube-ha-balancer.service": keepalived.balancer_service(),
    keepalived.UNIT: keepalived.service(MACHINES["balancer"]),
    cloud_init.AGENT_UNIT: cloud_init.service(AGENT),
}


@pytest.mark.parametrize("kind", MACHINES)
def test_cloud_init_accepts_the_user_data(kind: str, accepted: Judge, tool: Tool) -> None:
    accepted(cloud_init.render(MACHINES[kind], AGENT), tool("cloud-init"), "schema", "--config-file", "{}")


@pytest.mark.parametrize("kind", MACHINES)
def test_a_machine_reads_the_document_that_the_program_wrote(kind: str) -> None:
    config = json.loads(cloud_init.render(MACHINES[kind], AGENT).partition("\n")[2])
    written = {file["path"]: file["content"] for file in config["write_files"]}
    assert Machine.model_validate_json(written["/etc/kube-ha/machine.json"]) == MACHINES[kind]


def test_user_data_that_a_cloud_would_refuse_is_refused_with_its_size(master: Machine) -> None:
    artifact = Artifact(name="tool", key="k" * 200, sha256="0" * 64, path="/opt/kube-ha/bin/tool")
    large = master.model_copy(update={"artifacts": (artifact,) * 50})
    with pytest.raises(cloud_init.UserDataTooLargeError, match=r"master master-2: \d{5} bytes; clouds take 16384"):
        cloud_init.render(large, AGENT)


def test_a_cloud_that_nothing_can_be_fetched_from_is_refused_by_name(master: Machine) -> None:
    with pytest.raises(ValueError, match="'mars' has no way to fetch the agent"):
        cloud_init.render(master.model_copy(update={"cloud": "mars"}), AGENT)


@pytest.mark.parametrize("unit", UNITS)
def test_systemd_accepts_the_unit(unit: str, accepted: Judge, tool: Tool) -> None:
    # systemd also looks whether the programs are there; ours are on the machine.
    content = re.sub(r"(/opt/kube-ha/bin/[\w-]+|/usr/local/sbin/kube-ha-\w+|/usr/sbin/\w+)", "/bin/true", UNITS[unit])
    accepted(content, tool("systemd-analyze"), "verify", "--man=no", "{}", name=unit)


def test_what_fetches_the_agent_does_not_import_its_libraries() -> None:
    """Debian's `aws` is a Python program and fails with a urllib3 that is newer than its own."""
    unit = cloud_init.service(AGENT)
    for_all_commands = re.findall(r"^Environment=(.*)$", unit, re.M)
    assert for_all_commands
    assert "PYTHONPATH" not in " ".join(for_all_commands)
    assert re.search(rf"^ExecStart=.*PYTHONPATH=\S+/{AGENT.libraries_sha256} ", unit, re.M)


@pytest.mark.parametrize("unit", UNITS)
def test_every_service_comes_back_by_itself_however_often_it_ends(unit: str) -> None:
    assert "Restart=always" in UNITS[unit]
    assert "StartLimitIntervalSec=0" in UNITS[unit]


def test_etcd_and_its_proxy_get_the_processor_before_an_api_server() -> None:
    member = etcd.unit(Path("/e"), etcd.Files(Path("/f")), Path("/v"), Path("/v/d"), "true")
    assert "\nNice=-10\n" in member
    assert "\nNice=-10\n" in passthrough.service()
    assert "Nice=" not in containerd.service()


@pytest.mark.parametrize(("container", "cgroup_v1"), list(itertools.product((True, False), repeat=2)))
def test_containerd_accepts_its_configuration(container: bool, cgroup_v1: bool, accepted: Judge, tool: Tool) -> None:
    host = Host(container=container, cgroup_v1=cgroup_v1, swap=False)
    configuration = containerd.render(host, images=["registry.k8s.io/coredns/coredns:v1.14.6"])
    dump = accepted(configuration, tool("containerd"), "--config", "{}", "config", "dump").stdout
    assert f"restrict_oom_score_adj = {str(container).lower()}" in dump
    assert f"SystemdCgroup = {str(not container and not cgroup_v1).lower()}" in dump
    assert f"sandbox = '{containerd.SANDBOX_IMAGE}'" in dump
    assert "= 'registry.k8s.io/coredns/coredns:v1.14.6'" in dump.partition(".pinned_images]")[2].partition("[")[0]


def archive(file: str, text: str, mode: str = "w:gz") -> bytes:
    """Of one file."""
    content, info = io.BytesIO(), tarfile.TarInfo(file)
    info.size = len(text)
    with tarfile.open(fileobj=content, mode=mode) as tar:
        tar.addfile(info, io.BytesIO(text.encode()))
    return content.getvalue()


class Bootstrap:
    """The bootstrap script in a folder of its own, with a bucket that is a folder."""

    def __init__(self, folder: Path, machine: Machine) -> None:
        self.root, self.bucket = folder / "root", folder / "bucket"
        self.bucket.mkdir()
        archives = {name: archive("hello.txt", name) for name in ("bundle", "libraries")}
        self.sha256 = {name: hashlib.sha256(content).hexdigest() for name, content in archives.items()}
        for name, content in archives.items():
            (self.bucket / name).write_bytes(content)
        agent = AgentSource(
            bundle_key="bundle",
            bundle_sha256=self.sha256["bundle"],
            libraries_key="libraries",
            libraries_sha256=self.sha256["libraries"],
        )
        script = cloud_init.bootstrap(machine, agent).replace("/opt/kube-ha", str(self.root))
        self.script = script.replace(cloud_init.FETCH["local"], f'cp "{self.bucket}/$KEY" "$FILE"')

    def run(self) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["sh", "-c", self.script], capture_output=True, text=True, check=False, timeout=30)


@pytest.fixture
def bootstrap(tmp_path: Path, master: Machine) -> Bootstrap:
    return Bootstrap(tmp_path, master)


def test_the_agent_and_its_libraries_are_unpacked_where_the_unit_looks(bootstrap: Bootstrap) -> None:
    answer = bootstrap.run()
    assert answer.returncode == 0, answer.stderr
    assert (bootstrap.root / "agent/hello.txt").read_text() == "bundle"
    assert (bootstrap.root / "libraries" / bootstrap.sha256["libraries"] / "hello.txt").read_text() == "libraries"


def test_what_the_image_has_already_is_not_fetched(bootstrap: Bootstrap) -> None:
    (bootstrap.root / "libraries" / bootstrap.sha256["libraries"]).mkdir(parents=True)
    (bootstrap.bucket / "libraries").unlink()
    assert bootstrap.run().returncode == 0


def test_an_archive_of_another_content_is_not_unpacked(bootstrap: Bootstrap) -> None:
    (bootstrap.bucket / "bundle").write_bytes(archive("hello.txt", "other"))
    assert bootstrap.run().returncode != 0
    assert not (bootstrap.root / "agent").exists()


def test_a_fetch_that_failed_leaves_nothing_behind_that_a_later_one_trips_over(bootstrap: Bootstrap) -> None:
    content = (bootstrap.bucket / "bundle").read_bytes()
    (bootstrap.bucket / "bundle").write_bytes(content[:20])
    assert bootstrap.run().returncode != 0
    (bootstrap.bucket / "bundle").write_bytes(content)
    assert bootstrap.run().returncode == 0
    assert [path.name for path in (bootstrap.root / "agents").iterdir()] == [bootstrap.sha256["bundle"]]


def test_mounts_that_runc_writes_to_are_unlocked_and_no_others() -> None:
    mounts = """\
sysfs /sys sysfs ro,nosuid 0 0
proc /proc/sys proc ro,nosuid 0 0
proc /proc/acpi proc ro,nosuid 0 0
tmpfs /sys/fs/cgroup tmpfs ro,nosuid,mode=755 0 0
cgroup /sys/fs/cgroup/memory cgroup rw,memory 0 0
cgroup /sys/fs/cgroup/cpu cgroup ro,cpu 0 0
overlay / overlay rw,errors=remount-ro 0 0
"""
    assert host.read_only(mounts) == ["/sys", "/proc/sys", "/sys/fs/cgroup", "/sys/fs/cgroup/cpu"]


def test_what_kind_of_machine_it_is_is_found_on_the_machine(tmp_path: Path) -> None:
    (tmp_path / "proc").mkdir()
    (tmp_path / "proc/swaps").write_text("Filename Type Size Used Priority\n")
    assert host.detect(tmp_path) == Host(container=False, cgroup_v1=True, swap=False)
    for path in ("run/systemd/container", "sys/fs/cgroup/cgroup.controllers"):
        (tmp_path / path).parent.mkdir(parents=True)
        (tmp_path / path).touch()
    (tmp_path / "proc/swaps").write_text("Filename Type Size Used Priority\n/dev/sda partition 1 0 -2\n")
    assert host.detect(tmp_path) == Host(container=True, cgroup_v1=False, swap=True)


def test_an_image_archive_says_which_images_it_has_and_another_file_is_refused(tmp_path: Path) -> None:
    file = tmp_path / "pause.tar"
    index = json.dumps({"manifests": [{"annotations": {"io.containerd.image.name": "registry.k8s.io/pause:3"}}]})
    file.write_bytes(archive("index.json", index, "w"))
    assert images.names(file) == {"registry.k8s.io/pause:3"}
    file.write_text("no archive")
    with pytest.raises(StepError, match=r"pause\.tar: not an OCI archive"):
        images.names(file)


def test_a_kubelet_notices_that_nobody_is_behind_its_connection_long_before_its_node_is_taken_for_dead() -> None:
    found = re.findall(r"(HTTP2_(?:READ_IDLE|PING)_TIMEOUT_SECONDS)=(\d+)", kubelet.service())
    assert [name for name, _ in found] == ["HTTP2_READ_IDLE_TIMEOUT_SECONDS", "HTTP2_PING_TIMEOUT_SECONDS"]
    node_monitor_grace_period = 50
    assert sum(int(seconds) for _, seconds in found) < node_monitor_grace_period / 2
