"""Detect the host's properties, and apply the kernel settings that pods need."""

import os
import pwd
import subprocess
from functools import partial
from pathlib import Path

from kube_ha.node.base.files import write
from kube_ha.node.base.log import Log
from kube_ha.node.base.step import Context, Step
from kube_ha.node.etcd import etcd
from kube_ha.node.kubernetes.host_configuration import machine_memory_mib
from kube_ha.node.kubernetes.kubelet import Host
from kube_ha.node.network import kernel


class Kernel(Step):
    """Agent step that applies the kernel settings and creates the etcd user. It must run before anything else that sets
    kernel parameters, such as etcd's systemd unit.
    """

    name = "kernel"

    def run(self, context: Context) -> None:
        prepare(detect(context.paths.root), context.log)
        create_user(etcd.USER)


def detect(root: Path = Path("/")) -> Host:
    swaps = root / "proc/swaps"
    return Host(
        # systemd creates this file when it runs as a container's init process.
        container=(root / "run/systemd/container").exists(),
        cgroup_v1=not (root / "sys/fs/cgroup/cgroup.controllers").exists(),
        swap=swaps.is_file() and len(swaps.read_text().splitlines()) > 1,
        memory_mib=memory_mib(root),
        processors=os.cpu_count() or 1,
    )


def memory_mib(root: Path) -> int:
    """Return the machine's memory, or 0 if it is unknown. It is rounded, because it varies a little between boots."""
    return machine_memory_mib(root) // 64 * 64


def container() -> Host:
    """Return the properties of a machine of kube-ha's local provider. Such machines are containers on this host."""
    return Host(container=True, cgroup_v1=detect().cgroup_v1, swap=False)


def prepare(host: Host, log: Log) -> None:
    """Apply the kernel settings, now and at each boot."""
    applied = kernel.prepare(is_container=host.container, log=partial(log, "host"))
    lines = [f"{name} = {value}\n" for name, value in applied.items()]
    write(Path("/etc/sysctl.d/90-kube-ha.conf"), "".join(lines).encode(), mode=0o644)


def create_user(name: str) -> None:
    try:
        pwd.getpwnam(name)
    except KeyError:
        subprocess.run(
            ["useradd", "--system", "--user-group", "--no-create-home", "--shell=/usr/sbin/nologin", name],
            check=True, capture_output=True,
        )  # fmt: skip
