"""kubeadm's manifests for the reference cluster of `kube-ha bench`."""

import subprocess

import yaml

from kube_ha.node.kubernetes import kubeadm
from tests.bench import plain_kubeadm
from tests.support.rendering.fixtures import LOCAL


def test_the_reference_has_kubeadms_flags_and_probes(master, tool, tmp_path, monkeypatch):
    monkeypatch.setenv("KUBEADM_INIT_DRYRUN_DIR", str(tmp_path))
    file = tmp_path / "plain.yaml"
    file.write_text(plain_kubeadm.plain_configuration(kubeadm.render(master, LOCAL), master.address))
    phase = ("init", "phase", "control-plane", "all", "--dry-run", f"--config={file}")
    subprocess.run([tool("kubeadm"), *phase], check=True, timeout=60)
    pods = {
        path.stem: yaml.safe_load(path.read_text())["spec"]["containers"][0] for path in tmp_path.glob("kube-*.yaml")
    }
    assert [pod["startupProbe"]["periodSeconds"] for pod in pods.values()] == [10, 10, 10]
    server = pods["kube-apiserver"]
    assert f"--etcd-servers=https://{master.address}:2379" in server["command"]
    assert f"--encryption-provider-config={kubeadm.ENCRYPTION_FILE}" in server["command"]
    assert kubeadm.POLICY in [mount["mountPath"] for mount in server["volumeMounts"]]
    assert [flag for flag in server["command"] if flag.startswith(("--audit", "--shutdown"))] == []
