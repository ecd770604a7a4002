"""Read the facts that the checks need from a host."""

import time
from pathlib import Path
from typing import Final, Self, get_origin

from pydantic import BaseModel

from kube_ha.hosts.ssh import HostError, Ssh

SCRIPT: Final = Path(__file__).with_name("facts.sh")
FIREWALL_SCRIPT: Final = Path(__file__).with_name("firewalls") / "read.sh"

PATHS: Final = (
    "/etc/cni", "/etc/containerd", "/etc/kube-ha", "/etc/kubernetes", "/opt/cni", "/opt/containerd", "/opt/kube-ha",
    "/var/lib/cni", "/var/lib/containerd", "/var/lib/etcd", "/var/lib/kube-ha", "/var/lib/kubelet", "/var/lib/volumes",
    "/var/log/containers", "/var/log/kubernetes", "/var/log/pods", "/usr/libexec/kubernetes",
)  # fmt: skip
"""Folders that kube-ha fills on a host, and empties when it leaves. They must be missing or empty beforehand."""
RIVAL_PATHS: Final = ("/etc/rancher", "/var/lib/rancher", "/var/lib/k0s", "/var/snap/microk8s")
ARCHITECTURES: Final = {"x86_64": "amd64", "aarch64": "arm64"}


class Facts(BaseModel):
    hostname: str
    architecture: str
    kernel: str
    distribution: str = ""
    """ID and ID_LIKE from /etc/os-release."""
    machine_id: str = ""
    owner: str = ""
    """Content of `layout.OWNER`, or empty if kube-ha is not installed."""
    clock_offset: float = 0
    """Seconds by which the host's clock is ahead of the workstation's."""
    clock_synchronized: str = ""
    memory_kib: int
    nft_version: str = ""
    selinux: str = ""
    systemd: bool = False
    booting: bool = False
    """Whether cloud-init is still setting up the host."""
    device_content: str | None = None
    """Types and labels of the signatures on the etcd device. None if there is no such block device."""
    address_holder: str = ""
    """MAC address of the machine that answers ARP requests for the address that must be free."""
    firewall: list[str] = []
    """The configuration of the host's firewalls. Each line starts with the name of a program."""
    has_default_route: bool = False
    fapolicyd_blocks: bool = False
    resolver_file: str = ""
    """The file from which pods get `name_servers`."""
    name_servers: list[str] = []
    noexec_mounts: list[str] = []
    disabled_modules: list[str] = []
    missing_modules: list[str] = []
    interfaces: list[str] = []
    """Each address with the name of its interface."""
    missing_programs: list[str] = []
    free_kib: list[str] = []
    addresses: list[str] = []
    routes: list[str] = []
    used_ports: list[str] = []
    used_paths: list[str] = []
    rival_units: list[str] = []

    @classmethod
    def parse(cls, output: str, started: float, ended: float) -> Self:
        """Parse the output of `facts.sh`, which ran between two times on the workstation's clock."""
        lists = {name for name, field in cls.model_fields.items() if get_origin(field.annotation) is list}
        pairs = [line.partition(" ")[::2] for line in output.splitlines()]
        values = {name: value for name, value in pairs if name not in lists}
        clock = float(values["time"])
        offset = clock - min(max(clock, int(started)), ended)
        listed = {name: [value for key, value in pairs if key == name] for name in lists}
        return cls.model_validate({**values, **listed, "clock_offset": offset})


def read(ssh: Ssh, etcd_device: str, free_address: str = "") -> Facts:
    started = time.time()
    output = ssh.script(
        SCRIPT.read_text() + FIREWALL_SCRIPT.read_text(), etcd_device, free_address, *PATHS, *RIVAL_PATHS
    )
    try:
        return Facts.parse(output, started, time.time())
    except ValueError, KeyError:
        raise HostError(f"{ssh.target.name}: the host does not seem to run Linux. Install Debian 12 or 13") from None
