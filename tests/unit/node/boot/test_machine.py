"""Rendered user data and systemd units, and host detection."""

import json
import os
import re
from pathlib import Path

import pytest

from kube_ha.node.base.machine import Artifact, Machine
from kube_ha.node.base.step import StepError
from kube_ha.node.boot import cloud_init, host, images
from kube_ha.node.etcd import etcd, local_proxy
from kube_ha.node.kubernetes import containerd, kubelet
from kube_ha.node.kubernetes.kubelet import Host
from kube_ha.node.network import kernel
from tests.support.rendering.machines import AGENT, MACHINES, UNITS, archive


@pytest.mark.parametrize("kind", MACHINES)
def test_user_data_contains_the_machine_document(kind: str) -> None:
    config = json.loads(cloud_init.render(MACHINES[kind], AGENT).partition("\n")[2])
    written = {file["path"]: file["content"] for file in config["write_files"]}
    assert Machine.model_validate_json(written["/etc/kube-ha/machine.json"]) == MACHINES[kind]


def test_oversized_user_data_is_rejected_with_its_size(master: Machine) -> None:
    artifact = Artifact(name="tool", key="k" * 200, sha256="0" * 64, path="/opt/kube-ha/bin/tool")
    large = master.model_copy(update={"artifacts": (artifact,) * 50})
    with pytest.raises(
        cloud_init.UserDataTooLargeError, match=r"master master-2 is \d{5} bytes, but the limit is 16384"
    ):
        cloud_init.render(large, AGENT)


def test_cloud_without_a_download_method_is_rejected(master: Machine) -> None:
    with pytest.raises(
        ValueError, match="'mars' is not supported, because kube-ha has no command to download the agent"
    ):
        cloud_init.render(master.model_copy(update={"cloud": "mars"}), AGENT)


def test_pythonpath_is_set_only_for_the_agent_command() -> None:
    """Debian's `aws` is a Python program and fails with a urllib3 that is newer than its own."""
    assert "PYTHONPATH" not in cloud_init.service()
    *downloads, export, start = cloud_init.bootstrap(MACHINES["balancer"]).splitlines()
    assert "PYTHONPATH" not in "".join(downloads)
    assert (export.startswith("export PYTHONPATH="), start) == (True, "start")


@pytest.mark.parametrize("unit", UNITS)
def test_every_service_restarts_without_a_limit(unit: str) -> None:
    assert "Restart=always" in UNITS[unit]
    assert "StartLimitIntervalSec=0" in UNITS[unit]


def test_etcd_and_its_proxy_have_higher_cpu_priority_than_containers() -> None:
    member = etcd.unit(Path("/e"), etcd.Files(Path("/f")), Path("/v"), Path("/v/d"), "true")
    assert "\nNice=-10\n" in member
    assert "\nNice=-10\n" in local_proxy.service()
    assert "Nice=" not in containerd.service()


def test_only_read_only_mounts_that_runc_writes_to_are_selected() -> None:
    mounts = """\
sysfs /sys sysfs ro,nosuid 0 0
proc /proc/sys proc ro,nosuid 0 0
proc /proc/acpi proc ro,nosuid 0 0
tmpfs /sys/fs/cgroup tmpfs ro,nosuid,mode=755 0 0
cgroup /sys/fs/cgroup/memory cgroup rw,memory 0 0
cgroup /sys/fs/cgroup/cpu cgroup ro,cpu 0 0
overlay / overlay rw,errors=remount-ro 0 0
"""
    assert kernel.read_only_mounts(mounts) == ["/sys", "/proc/sys", "/sys/fs/cgroup", "/sys/fs/cgroup/cpu"]


def test_host_detection_finds_container_cgroup_version_and_swap(tmp_path: Path) -> None:
    (tmp_path / "proc").mkdir()
    (tmp_path / "proc/swaps").write_text("Filename Type Size Used Priority\n")
    assert host.detect(tmp_path) == Host(container=False, cgroup_v1=True, swap=False, processors=os.cpu_count())
    (tmp_path / "proc/meminfo").write_text("MemTotal:        7950000 kB\n")
    for path in ("run/systemd/container", "sys/fs/cgroup/cgroup.controllers"):
        (tmp_path / path).parent.mkdir(parents=True)
        (tmp_path / path).touch()
    (tmp_path / "proc/swaps").write_text("Filename Type Size Used Priority\n/dev/sda partition 1 0 -2\n")
    assert host.detect(tmp_path) == Host(
        container=True, cgroup_v1=False, swap=True, memory_mib=7744, processors=os.cpu_count()
    )


def test_image_names_are_read_from_an_oci_archive_only(tmp_path: Path) -> None:
    file = tmp_path / "pause.tar"
    index = json.dumps(
        {"manifests": [{"digest": "sha256:00", "annotations": {"io.containerd.image.name": "registry.k8s.io/pause:3"}}]}
    )
    file.write_bytes(archive("index.json", index, "w"))
    assert images.names(file) == {"registry.k8s.io/pause:3"}
    file.write_text("no archive")
    with pytest.raises(StepError, match=r"pause\.tar is not an OCI archive"):
        images.names(file)


def test_kubelet_detects_a_dead_connection_within_the_node_grace_period() -> None:
    timeouts = re.findall(r"(HTTP2_(?:READ_IDLE|PING)_TIMEOUT_SECONDS)=(\d+)", kubelet.service())
    assert [name for name, _ in timeouts] == ["HTTP2_READ_IDLE_TIMEOUT_SECONDS", "HTTP2_PING_TIMEOUT_SECONDS"]
    node_monitor_grace_period = 50
    assert sum(int(seconds) for _, seconds in timeouts) < node_monitor_grace_period / 2
