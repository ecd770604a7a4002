"""Validation of a worker's cloud-init files by the tools that read them."""

import hashlib
import json
import os
import re
from pathlib import Path
from typing import Any

import pytest

from kube_ha.node.base.machine import Artifact
from kube_ha.node.kubernetes import kubelet
from kube_ha.node.kubernetes.kubelet import Host
from kube_ha.node.network import cni
from kube_ha.node.workers import join_document, specification, worker, worker_files
from tests.support.agent.processes import needs_root
from tests.support.rendering.fixtures import CLOUD, LOCAL, Tool, Validator, program
from tests.support.rendering.worker import TOKEN, files, make_worker


@pytest.mark.parametrize("host", [LOCAL, CLOUD], ids=str)
def test_kubeadm_accepts_the_join_configuration(host: Host, accepted: Validator, tool: Tool) -> None:
    accepted(files(host)[specification.JOIN], tool("kubeadm"), "config", "validate", "--config", "{}")


UNITS = worker.units(make_worker(secret="token", has_session_manager=True))  # noqa: S106


@pytest.mark.parametrize("unit", UNITS)
def test_systemd_accepts_the_units(unit: str, accepted: Validator, tool: Tool) -> None:
    # The unit's executables exist only on workers.
    text = re.sub(r"(?m)^(ExecStart=)\S+", r"\1/bin/true", UNITS[unit])
    accepted(text, tool("systemd-analyze"), "verify", "--recursive-errors=no", "{}", name=unit)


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
def test_kubeadm_can_retry_after_a_partial_join(
    tmp_path: Path, accepted: Validator, tool: Tool, *, cleaned: bool
) -> None:
    """kubeadm writes these files before it waits for the Node. If the wait fails, the files block every retry."""
    program(tmp_path / "systemctl", 'echo "$*" >> "$0.asked"')
    rendered = files()
    before = re.findall(
        r"(?m)^ExecStartPre=(.*)(?<!complete-join)$", rendered[f"/etc/systemd/system/{specification.JOIN_UNIT}"]
    )
    script = JOIN.format(before="\n".join(before) if cleaned else "").replace("kubeadm", tool("kubeadm"))
    path = f"PATH={tmp_path}:{os.environ['PATH']}"
    result = accepted(rendered[specification.JOIN], "unshare", "--mount", "--net", "env", path, "sh", "-c", script)
    assert result.stdout == ("0\n" if cleaned else "3\n")
    assert ((tmp_path / "systemctl.asked").read_text().startswith(f"stop {kubelet.UNIT}\n")) == cleaned


ON_AWS: dict[str, Any] = {"token": "", "cloud": "aws", "secret": "kube-ha/0123/worker-token"}


def test_aws_worker_reads_the_join_token_from_secrets_manager(tmp_path, accepted, tool, monkeypatch) -> None:
    fake_commands = {
        "aws": f'[ "$*" = "{READ_ARGUMENTS}" ] && [ "$AWS_DEFAULT_REGION" = eu-west-1 ] && echo {TOKEN}',
        "cloud-init": "case $2 in region) echo eu-west-1;; availability_zone) echo eu-west-1a;; *) echo i-0abc;; esac",
    }
    for name, answer in fake_commands.items():
        program(tmp_path / name, answer)
    # A stock image has no Kubernetes directory.
    join = tmp_path / "kubernetes" / "join.json"
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    join_document.write_current(make_worker(**ON_AWS, labels={"zone": "$ZONE", "price": "$HOME"}), join)
    assert join.stat().st_mode & 0o777 == 0o600
    written = join.read_text()
    accepted(written, tool("kubeadm"), "config", "validate", "--config", "{}")
    join_config = json.loads(written)
    assert join_config["discovery"]["bootstrapToken"]["token"] == TOKEN
    flags = {flag["name"]: flag["value"] for flag in join_config["nodeRegistration"]["kubeletExtraArgs"]}
    assert flags["node-labels"] == "zone=eu-west-1a,price=$HOME"
    assert (flags["cloud-provider"], flags["provider-id"]) == ("external", "aws:///eu-west-1a/i-0abc")


READ_ARGUMENTS = (
    "secretsmanager get-secret-value --secret-id kube-ha/0123/worker-token --query SecretString --output text"
    " --cli-connect-timeout 2 --cli-read-timeout 10"
)


FILE = b"#!/bin/sh\n"
SHA256 = hashlib.sha256(FILE).hexdigest()
KUBELET = Artifact(name="kubelet", key=f"artifacts/{SHA256}/kubelet", sha256=SHA256, path="kubelet")


@pytest.fixture
def bucket(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the source directory of a fake `aws s3 cp`, whose first call fails."""
    folder = tmp_path / "s3:" / "stack"
    (folder / KUBELET.key).parent.mkdir(parents=True)
    (folder / KUBELET.key).write_bytes(FILE)
    copied = f"[ -e {tmp_path}/asked ] || {{ touch {tmp_path}/asked; exit 1; }}; cp {tmp_path}/s3:/${{8#s3://}} $9"
    fake_commands = {"aws": copied, "cloud-init": "echo eu-west-1"}
    for name, script in fake_commands.items():
        program(tmp_path / name, script)
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    return folder


def download(folder: Path, artifact: Artifact, **changes: Any) -> str | None:
    """Return the error of the second attempt."""
    wanted = artifact.model_copy(update={"path": str(folder / "bin" / artifact.path)})
    described = make_worker(**ON_AWS, bucket="stack", files=(wanted,), **changes)
    return worker_files.download_missing(described) and worker_files.download_missing(described)


@pytest.mark.usefixtures("bucket")
def test_missing_file_is_downloaded_with_retries_and_only_once(tmp_path: Path) -> None:
    assert download(tmp_path, KUBELET) is None
    installed = tmp_path / "bin" / "kubelet"
    assert (installed.read_bytes(), installed.stat().st_mode & 0o777) == (FILE, 0o755)
    (tmp_path / "aws").write_text("#!/bin/sh\nexit 1\n")
    assert download(tmp_path, KUBELET) is None


@pytest.mark.usefixtures("bucket")
@pytest.mark.parametrize(
    ("pod_cidr", "path", "stays"),
    [(None, "cni/portmap", True), ("10.244.0.0/16", "cni/portmap", False), (None, "kubelet", False)],
)
def test_binaries_replaced_by_a_custom_cni_plugin_survive_a_reboot(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, pod_cidr: str | None, path: str, stays: bool
) -> None:
    monkeypatch.setattr(cni, "BINARIES", str(tmp_path / "bin/cni"))
    artifact, installed = KUBELET.model_copy(update={"path": path}), tmp_path / "bin" / path
    assert download(tmp_path, artifact, pod_cidr=pod_cidr) is None
    assert installed.read_bytes() == FILE
    installed.write_bytes(b"Calico's")
    assert download(tmp_path, artifact, pod_cidr=pod_cidr) is None
    assert installed.read_bytes() == (b"Calico's" if stays else FILE)


def test_file_with_a_wrong_checksum_is_not_installed(tmp_path: Path, bucket: Path) -> None:
    (bucket / KUBELET.key).write_bytes(b"another")
    assert "has another SHA-256" in download(tmp_path, KUBELET)
    assert not (tmp_path / "bin" / "kubelet").exists()
