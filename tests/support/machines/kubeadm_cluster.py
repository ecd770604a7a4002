"""A single-node cluster created with `kubeadm init`, following the kubeadm documentation.

There are two differences. etcd is a systemd service with kubeadm's certificates, because its image would need a
registry. The kubelet is configured to run in a container.
"""

import base64
import io
import json
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from kube_ha.control_plane import worker_user_data
from kube_ha.drills.clouds.local import LocalInjector
from kube_ha.local.clients.client import Client
from kube_ha.node.boot import host
from kube_ha.node.kubernetes import containerd, kubelet
from kube_ha.node.kubernetes.kubeadm import API_VERSION
from kube_ha.node.program import WORKER_INDEX, installed, launcher
from kube_ha.node.workers import specification, worker
from kube_ha.node.workers.specification import Worker
from kube_ha.toolchain.machines import artifacts
from kube_ha.toolchain.tools import versions
from tests.support.machines.stack import eventually

NAME: Final = "by-hand"
CIDR: Final = "10.195.0.0/16"
ADDRESS: Final = "10.195.1.21"
SERVICES: Final = "10.96.0.0/12"
"""kubeadm's own default."""
PODS: Final = "10.244.0.0/16"
PKI: Final = "/etc/kubernetes/pki"
UP_SECONDS: Final = 240.0

ETCD: Final = f"""\
[Service]
ExecStart=/opt/kube-ha/bin/etcd --name={NAME} --data-dir=/var/lib/etcd \\
  --listen-client-urls=https://127.0.0.1:2379 --advertise-client-urls=https://127.0.0.1:2379 \\
  --cert-file={PKI}/etcd/server.crt --key-file={PKI}/etcd/server.key \\
  --trusted-ca-file={PKI}/etcd/ca.crt --client-cert-auth
"""

INIT: Final = f"""\
#!/bin/sh
set -eux
export PATH={specification.PATH}
{launcher.SCRIPT} fetch $(cat {worker_user_data.INLINE}/{WORKER_INDEX})
PYTHONPATH=$(echo /{installed.UNPACKED}/*) python3 -m kube_ha.node.workers prepare
systemctl daemon-reload
systemctl start {containerd.UNIT}
kubeadm init phase certs all --config /etc/by-hand.yaml
systemctl start etcd
kubeadm init --config /etc/by-hand.yaml --skip-phases=etcd --ignore-preflight-errors=all
touch /run/initialised
"""


def user_data() -> str:
    """Return a worker's cloud-init configuration that runs `kubeadm init` instead of joining."""
    machine = host.detect()
    kind = kubelet.Host(container=True, cgroup_v1=machine.cgroup_v1, swap=machine.swap)
    common = Worker(
        endpoint=f"{ADDRESS}:6443", token="none", authority_hash="", pod_cidr=PODS, service_cidr=SERVICES,  # noqa: S106
        labels={}, host=kind,
    )  # fmt: skip
    config = worker_user_data.cloud_config(common)
    files = {"/etc/by-hand.yaml": kubeadm_config(kind), "/etc/systemd/system/etcd.service": ETCD, "/root/init": INIT}
    runtime = [f"{worker.UNITS}/{unit}" for unit in (containerd.UNIT, kubelet.UNIT)]
    files |= {**worker.pod_network(common), **{path: worker.files(common)[path] for path in runtime}}
    config["write_files"] += [{"path": path, "permissions": "0755", "content": text} for path, text in files.items()]
    config["runcmd"] = [["/root/init"]]
    return "#cloud-config\n" + json.dumps(config)


def kubeadm_config(kind: kubelet.Host) -> str:
    """Return the kubeadm configuration."""
    node = {"criSocket": kubelet.CONTAINERD_SOCKET, "imagePullPolicy": "IfNotPresent"}
    settings = {"cgroupDriver": "cgroupfs", "failCgroupV1": False, "failSwapOn": False}
    configs: list[dict[str, Any]] = [
        {
            "apiVersion": API_VERSION, "kind": "InitConfiguration", "nodeRegistration": node,
            "localAPIEndpoint": {"advertiseAddress": ADDRESS},
        },
        {
            "apiVersion": API_VERSION, "kind": "ClusterConfiguration", "kubernetesVersion": f"v{versions.KUBERNETES}",
            "networking": {"podSubnet": PODS, "serviceSubnet": SERVICES},
        },
        {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", **settings},
        {
            "apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration",
            "conntrack": {"maxPerCore": 0, "min": 0}, "mode": "nftables",
        },
    ]  # fmt: skip
    assert kind.container
    return "---\n".join(json.dumps(document) + "\n" for document in configs)


class KubeadmCluster:
    """Administrator access to the kubeadm cluster."""

    def __init__(self) -> None:
        self.machine = LocalInjector(NAME)

    def run(self, *command: str) -> str:
        """Run a command on the node."""
        return self.machine.run(NAME, *command, timeout=60)

    def kubectl(self, *words: str) -> str:
        """Run kubectl on the node, and return its output."""
        return self.run("kubectl", "--kubeconfig=/etc/kubernetes/admin.conf", *words)

    def fetch(self, path: str, into: Path) -> Path:
        """Copy a file or directory from the node."""
        packed = self.run("sh", "-c", f"tar cz -C $(dirname {path}) $(basename {path}) | base64")
        with tarfile.open(fileobj=io.BytesIO(base64.b64decode(packed))) as tar:
            tar.extraction_filter = getattr(tarfile, "data_filter", None)
            tar.extractall(into)  # noqa: S202
        return into / Path(path).name

    def snapshot(self, into: Path) -> Path:
        """Take an etcd snapshot with etcdctl, and copy it from the node."""
        keys = [f"--{name}={PKI}/etcd/{file}" for name, file in
                {"cacert": "ca.crt", "cert": "server.crt", "key": "server.key"}.items()]  # fmt: skip
        self.run("etcdctl", "--endpoints=https://127.0.0.1:2379", *keys, "snapshot", "save", "/root/snapshot.db")
        return self.fetch("/root/snapshot.db", into)


@contextmanager
def running() -> Iterator[KubeadmCluster]:
    """Run the cluster during the block."""
    client = Client()

    def put(kind: str, **spec: Any) -> None:
        owner = {"stack": NAME, "urn": f"urn:pulumi:{NAME}::kube-ha::local:index:{kind}::{NAME}"}
        client.put(f"{NAME}-{kind.lower()}", {"kind": kind, "owner": owner, "spec": {"name": NAME, **spec}})

    try:
        put("Network", cidr=CIDR, zones=["zone-a"])
        put(
            "MachineGroup", network=NAME, role="worker", image=str(artifacts.load().image), userData=user_data(),
            memoryMb=2048, slots=[{"machine": NAME, "zone": "zone-a", "address": ADDRESS}],
        )  # fmt: skip
        cluster = KubeadmCluster()
        eventually(lambda: cluster.run("ls", "/run/initialised") != "", lambda: console(client), UP_SECONDS)
        yield cluster
    finally:
        for kind in ("machinegroup", "network"):
            client.remove(f"{NAME}-{kind}")


def console(client: Client) -> str:
    """Return the end of the machine's console output."""
    return Path(client.console(NAME, NAME, 0)["file"]).read_text(errors="replace")[-3000:]
