"""Kernel settings that pods need on every machine."""

import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Final

from kube_ha.node.kubernetes.host_configuration import show_container_memory

SYSCTLS: Final = {
    # The machine routes traffic for its pods.
    "net.ipv4.ip_forward": "1",
    # Replies between two pods on one bridge must pass the rules that translated the Service address.
    "net.bridge.bridge-nf-call-iptables": "1",
    # Conntrack timeout in seconds for unanswered connections. With the default of 120, a client that reuses its source
    # port is sent to a dead pod long after the pod has left the Service (measured).
    "net.netfilter.nf_conntrack_tcp_timeout_syn_sent": "3",
}
MODULES: Final = ("overlay", "br_netfilter", "nf_tables", "nf_conntrack", "xt_NFQUEUE")
"""Kernel modules that pods need.

The source build of kube-network-policies uses `xt_NFQUEUE` in a table of the family `inet`, for which the kernel does
not load it on demand. Without the module, that program keeps running but enforces nothing.

A module can fail to load in a container, or if it is built into the kernel. Such failures are ignored. Only a failure
to apply the sysctl settings is an error.
"""


def prepare(*, is_container: bool, log: Callable[[str], None]) -> dict[str, str]:
    """Apply the kernel settings, and return those that this kernel has.

    In a container, also remount the paths that the kubelet and runc write to.
    """
    if is_container:
        _remount_writable(Path("/proc/self/mounts").read_text())
        show_container_memory()
    for module in MODULES:
        subprocess.run(["modprobe", "--quiet", module], check=False, capture_output=True)
    applied = {}
    for name, value in SYSCTLS.items():
        file = Path("/proc/sys") / name.replace(".", "/")
        if not file.exists():
            log(f"skipped sysctl {name}, because this kernel does not support it")
            continue
        applied[name] = value
        if file.read_text().strip() != value:
            file.write_text(value)
    return applied


def read_only_mounts(mounts: str) -> list[str]:
    """Return the read-only mount points in /proc/self/mounts that runc and the kubelet must write to."""
    points = []
    for line in mounts.splitlines():
        _, point, _, options, *_ = line.split(" ")
        inside = point in {"/sys", "/proc/sys"} or point.startswith("/sys/fs/cgroup")
        if inside and "ro" in options.split(","):
            points.append(point)
    return points


def _remount_writable(mounts: str) -> None:
    for point in read_only_mounts(mounts):
        # A plain remount would change the host's superblock and fail with EBUSY.
        subprocess.run(["mount", "-o", "remount,bind,rw", point], check=True, capture_output=True)
    # The kubelet must see the volumes that pods mount.
    subprocess.run(["mount", "--make-rshared", "/"], check=True, capture_output=True)
