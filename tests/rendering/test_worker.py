"""A worker's cloud-init: accepted by the tools that read it, and alike the masters where it must be."""

import base64
import gzip
import hashlib
import json
import os
import re
import subprocess
import tomllib
from pathlib import Path
from typing import Any

import pytest

from kube_ha.node.boot import worker, worker_files
from kube_ha.node.boot.bare_source import bare
from kube_ha.node.boot.machine import Artifact
from kube_ha.node.kubernetes import bootstrap_token, cni, containerd, failover, kubelet
from kube_ha.node.kubernetes.kubelet import Host
from tests.agent.processes import needs_root
from tests.rendering.conftest import CLOUD, LOCAL, Judge, Tool, program

TOKEN = "abcdef.0123456789abcdef"  # noqa: S105 nobody's


def described(host: Host = CLOUD, **own: Any) -> worker.Worker:
    zone = {"topology.kubernetes.io/region": "local", "topology.kubernetes.io/zone": "zone-a"}
    given = {"token": TOKEN, "pod_cidr": "10.244.0.0/16", "labels": zone, **own}
    return worker.Worker(
        endpoint="10.77.0.10:6443",
        authority_hash="sha256:" + "0" * 64,
        service_cidr="10.96.0.0/16",
        host=host,
        **given,
    )


def config(host: Host = CLOUD, **own: Any) -> dict[str, Any]:
    return json.loads(worker.render(described(host, **own)).removeprefix("#cloud-config\n"))


def files(host: Host = CLOUD, **own: Any) -> dict[str, str]:
    return {file["path"]: file["content"] for file in config(host, **own)["write_files"]}


@pytest.mark.parametrize("host", [LOCAL, CLOUD], ids=str)
def test_kubeadm_accepts_how_it_joins(host: Host, accepted: Judge, tool: Tool) -> None:
    accepted(files(host)[worker.JOIN], tool("kubeadm"), "config", "validate", "--config", "{}")


def test_the_token_is_in_one_file_that_only_root_reads_and_in_no_message() -> None:
    holding = [file for file in config()["write_files"] if TOKEN in file["content"]]
    assert [(file["path"], file["permissions"]) for file in holding] == [(worker.JOIN, "0600")]
    assert TOKEN not in json.dumps(config()["runcmd"])
    assert TOKEN not in repr(described())


def test_containerd_makes_the_pod_network_that_an_agent_would_have_made() -> None:
    rendered = files()
    assert f'conf_template = "{cni.TEMPLATE}"' in rendered[containerd.CONFIGURATION]
    filled = rendered[cni.TEMPLATE].replace("{{.PodCIDR}}", "10.244.7.0/24")
    assert json.loads(filled) == cni.render("10.244.7.0/24", "10.244.0.0/16")
    # What is in the folder of configurations would be taken for one.
    assert not cni.TEMPLATE.startswith(cni.CONFIGURATION.rpartition("/")[0])


def test_a_masters_containerd_has_no_template_since_its_agent_writes_the_pod_network() -> None:
    assert "conf_template" not in containerd.render(CLOUD)


@pytest.mark.parametrize("host", [LOCAL, CLOUD], ids=str)
def test_containerds_configuration_is_toml_with_one_setting_more_than_a_masters(host: Host) -> None:
    own = tomllib.loads(files(host)[containerd.CONFIGURATION])["plugins"]["io.containerd.cri.v1.runtime"]["cni"]
    masters = tomllib.loads(containerd.render(host))["plugins"]["io.containerd.cri.v1.runtime"]["cni"]
    assert own == masters | {"conf_template": cni.TEMPLATE}


def test_only_a_container_remounts_and_a_cloud_machine_ignores_no_check() -> None:
    assert "remount" in files(LOCAL)[worker.PREPARE]
    assert "remount" not in files(CLOUD)[worker.PREPARE]
    assert worker.join(described(LOCAL))["nodeRegistration"]["ignorePreflightErrors"] == ["SystemVerification"]
    assert "ignorePreflightErrors" not in worker.join(described(CLOUD))["nodeRegistration"]


@pytest.mark.parametrize("host", [LOCAL, CLOUD], ids=str)
def test_a_shell_accepts_the_preparation(host: Host, accepted: Judge) -> None:
    accepted(files(host)[worker.PREPARE], "sh", "-n", "{}")


def test_the_kubelet_finds_its_folder_of_static_pods() -> None:
    assert "mkdir --parents /etc/kubernetes/manifests\n" in files()[worker.PREPARE]


def test_agents_keep_a_token_wherever_workers_read_one() -> None:
    assert set(worker.SECRET_STORES) == set(bootstrap_token.CLOUDS)


@pytest.mark.parametrize("unit", [containerd.UNIT, kubelet.UNIT, worker.PREPARE_UNIT, worker.JOIN_UNIT, failover.UNIT])
def test_systemd_accepts_the_units(unit: str, accepted: Judge, tool: Tool) -> None:
    # What it starts is the worker's, not this machine's.
    text = re.sub(r"(?m)^(ExecStart=)\S+", r"\1/bin/true", files()[f"/etc/systemd/system/{unit}"])
    accepted(text, tool("systemd-analyze"), "verify", "--recursive-errors=no", "{}", name=unit)


def test_the_program_that_clients_in_pods_need_is_plain_text_whatever_the_workstations_zlib() -> None:
    packed = next(file for file in config()["write_files"] if file["path"] == failover.PROGRAM)
    assert packed == {"path": failover.PROGRAM, "permissions": "0755", "content": bare(failover.program())}


def test_a_compressed_program_is_packed_as_cloud_init_unpacks_it() -> None:
    packed = worker.packed(failover.PROGRAM, failover.program(), compressed=True)
    assert packed["encoding"] == "gz+b64"
    assert gzip.decompress(base64.b64decode(packed["content"])).decode() == bare(failover.program())


def test_a_container_on_cgroup_v2_skips_the_check_that_needs_the_kernels_files() -> None:
    host = Host(container=True, cgroup_v1=False, swap=False)
    assert worker.join(described(host))["nodeRegistration"]["ignorePreflightErrors"] == ["SystemVerification"]


def test_binaries_are_found_where_packages_put_them_and_where_the_image_has_them() -> None:
    for unit in (containerd.UNIT, kubelet.UNIT):
        text = files()[f"/etc/systemd/system/{unit}"]
        assert re.search(r"(?m)^ExecStart=/usr/bin/env ", text)
        assert re.search(r"(?m)^Environment=PATH=/opt/kube-ha/bin:.*:/usr/bin:", text)


JOIN = """\
mount -t tmpfs none /run && mkdir /run/new /run/work
mount -t overlay none -o lowerdir=/etc,upperdir=/run/new,workdir=/run/work /etc
mkdir -p /etc/kubernetes/pki
touch /etc/kubernetes/kubelet.conf /etc/kubernetes/bootstrap-kubelet.conf /etc/kubernetes/pki/ca.crt
{before}
kubeadm join phase preflight --config {{}} 2>&1 | grep -c FileAvailable || true
"""


@needs_root
@pytest.mark.parametrize("cleaned", [False, True])
def test_kubeadm_begins_anew_where_its_first_join_failed_half_way(
    tmp_path: Path, accepted: Judge, tool: Tool, *, cleaned: bool
) -> None:
    """It writes these files, asks for the Node once, and from then on refuses because of them."""
    program(tmp_path / "systemctl", 'echo "$*" >> "$0.asked"')
    own = files()
    before = re.findall(r"(?m)^ExecStartPre=(.*)$", own[f"/etc/systemd/system/{worker.JOIN_UNIT}"])
    script = JOIN.format(before="\n".join(before) if cleaned else "").replace("kubeadm", tool("kubeadm"))
    path = f"PATH={tmp_path}:{os.environ['PATH']}"
    found = accepted(own[worker.JOIN], "unshare", "--mount", "--net", "env", path, "sh", "-c", script)
    assert found.stdout == ("0\n" if cleaned else "3\n")
    assert ((tmp_path / "systemctl.asked").read_text().startswith(f"stop {kubelet.UNIT}\n")) == cleaned


ON_AWS: dict[str, Any] = {"token": "", "cloud": "aws", "secret": "kube-ha/0123/worker-token"}


def test_a_worker_on_aws_reads_the_token_as_it_joins_and_no_user_data_holds_one(
    tmp_path: Path, accepted: Judge, tool: Tool
) -> None:
    own = files(**ON_AWS)
    assert worker.JOIN not in own
    assert f"ExecStartPre={worker.COMPLETE}\n" in own[f"/etc/systemd/system/{worker.JOIN_UNIT}"]
    stock = {
        "aws": f'[ "$*" = "{ASKED}" ] && [ "$AWS_DEFAULT_REGION" = eu-west-1 ] && echo {TOKEN}',
        "cloud-init": "case $2 in region) echo eu-west-1;; availability_zone) echo eu-west-1a;; *) echo i-0abc;; esac",
    }
    for name, answer in stock.items():
        program(tmp_path / name, answer)
    # A stock image has no folder of Kubernetes' own.
    join = tmp_path / "kubernetes" / "join.json"
    script = own[worker.COMPLETE].replace(worker.JOIN, str(join))
    subprocess.run(["sh", "-c", script], env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, check=True)
    assert join.stat().st_mode & 0o777 == 0o600
    written = join.read_text()
    accepted(written, tool("kubeadm"), "config", "validate", "--config", "{}")
    joining = json.loads(written)
    assert joining["discovery"]["bootstrapToken"]["token"] == TOKEN
    flags = {flag["name"]: flag["value"] for flag in joining["nodeRegistration"]["kubeletExtraArgs"]}
    assert (flags["cloud-provider"], flags["provider-id"]) == ("external", "aws:///eu-west-1a/i-0abc")


ASKED = (
    "secretsmanager get-secret-value --secret-id kube-ha/0123/worker-token --query SecretString --output text"
    " --cli-connect-timeout 2 --cli-read-timeout 10"
)


def test_where_the_user_brings_a_network_plugin_a_worker_makes_no_pod_network() -> None:
    own = files(pod_cidr=None)
    assert cni.TEMPLATE not in own
    assert "conf_template" not in own[containerd.CONFIGURATION]
    assert "masquerade" not in own[cni.RULES]


FILE = b"#!/bin/sh\n"
SHA256 = hashlib.sha256(FILE).hexdigest()
KUBELET = Artifact(name="kubelet", key=f"artifacts/{SHA256}/kubelet", sha256=SHA256, path="kubelet")


@pytest.fixture
def bucket(tmp_path: Path) -> Path:
    """What `aws s3 cp` copies from; the first time that it is asked it fails."""
    folder = tmp_path / "s3:" / "stack"
    (folder / KUBELET.key).parent.mkdir(parents=True)
    (folder / KUBELET.key).write_bytes(FILE)
    copied = f"[ -e {tmp_path}/asked ] || {{ touch {tmp_path}/asked; exit 1; }}; cp {tmp_path}/s3:/${{8#s3://}} $9"
    stock = {"aws": copied, "cloud-init": "echo eu-west-1", "sleep": ":"}
    for name, does in stock.items():
        program(tmp_path / name, does)
    return folder


def obtain(folder: Path, artifact: Artifact, **changes: Any) -> None:
    wanted = artifact.model_copy(update={"path": str(folder / "bin" / artifact.path)})
    own = files(**ON_AWS, bucket="stack", files=(wanted,), **changes)
    command = ["timeout", "2", "sh", "-c", own[worker_files.OBTAIN]]
    subprocess.run(command, env={"PATH": f"{folder}:/usr/bin:/bin"}, check=True, stderr=subprocess.DEVNULL)


@pytest.mark.usefixtures("bucket")
def test_what_the_image_lacks_is_fetched_until_it_is_there_and_not_again(tmp_path: Path) -> None:
    obtain(tmp_path, KUBELET)
    there = tmp_path / "bin" / "kubelet"
    assert (there.read_bytes(), there.stat().st_mode & 0o777) == (FILE, 0o755)
    (tmp_path / "aws").write_text("#!/bin/sh\nexit 1\n")
    obtain(tmp_path, KUBELET)


@pytest.mark.usefixtures("bucket")
@pytest.mark.parametrize(
    ("pod_cidr", "path", "stays"),
    [(None, "cni/portmap", True), ("10.244.0.0/16", "cni/portmap", False), (None, "kubelet", False)],
)
def test_cni_binaries_that_the_users_plugin_replaced_stay_at_a_reboot(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, pod_cidr: str | None, path: str, stays: bool
) -> None:
    monkeypatch.setattr(cni, "BINARIES", str(tmp_path / "bin/cni"))
    artifact, there = KUBELET.model_copy(update={"path": path}), tmp_path / "bin" / path
    obtain(tmp_path, artifact, pod_cidr=pod_cidr)
    assert there.read_bytes() == FILE
    there.write_bytes(b"Calico's")
    obtain(tmp_path, artifact, pod_cidr=pod_cidr)
    assert there.read_bytes() == (b"Calico's" if stays else FILE)


def test_a_file_of_another_content_is_not_put_in_place(tmp_path: Path, bucket: Path) -> None:
    (bucket / KUBELET.key).write_bytes(b"another")
    with pytest.raises(subprocess.CalledProcessError):
        obtain(tmp_path, KUBELET)
    assert not (tmp_path / "bin" / "kubelet").exists()


def test_a_worker_that_fetches_nothing_installs_nothing() -> None:
    assert "packages" not in config()
    assert worker_files.OBTAIN not in files()


def test_a_group_of_workers_has_its_labels_and_taints_whatever_zone_a_machine_is_in() -> None:
    labels = {"topology.kubernetes.io/zone": "$ZONE", "team": "shop"}
    joined = worker.join(described(labels=labels, taints=("dedicated=batch:NoSchedule", "gpu:NoExecute")))
    registration = joined["nodeRegistration"]
    assert registration["kubeletExtraArgs"] == [
        {"name": "node-labels", "value": "topology.kubernetes.io/zone=$ZONE,team=shop"}
    ]
    assert registration["taints"] == [
        {"key": "dedicated", "value": "batch", "effect": "NoSchedule"},
        {"key": "gpu", "effect": "NoExecute"},
    ]


def test_a_worker_of_a_local_stack_reads_its_token_and_has_no_taint_that_nobody_takes_away() -> None:
    rendered = files(LOCAL, token="", secret=bootstrap_token.SECRET, cloud="local")
    assert worker.JOIN not in rendered
    assert "/v1/secrets/$SECRET" in rendered[worker.COMPLETE]
    registration = worker.join(described(LOCAL, token="", secret=bootstrap_token.SECRET))["nodeRegistration"]
    assert {flag["name"] for flag in registration["kubeletExtraArgs"]} == {"node-labels", "provider-id"}
