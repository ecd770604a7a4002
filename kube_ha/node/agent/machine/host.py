"""The machine under everything: what kind it is, and the kernel's settings that pods need."""

import pwd
import subprocess
from pathlib import Path

from kube_ha.node.agent.base.files import write
from kube_ha.node.agent.base.log import Log
from kube_ha.node.agent.step import Context, Step
from kube_ha.node.etcd import etcd
from kube_ha.node.kubernetes.kernel import MODULES, SYSCTLS
from kube_ha.node.kubernetes.kubelet import Host


class Kernel(Step):
    """Comes before everything that sets a kernel parameter of its own, as etcd's unit does."""

    name = "kernel"

    def run(self, context: Context) -> None:
        prepare(detect(context.paths.root), context.log)
        make_user(etcd.USER)


def detect(root: Path = Path("/")) -> Host:
    """This machine's properties, from systemd and the kernel."""
    swaps = root / "proc/swaps"
    return Host(
        # systemd writes it where it is the init of a container.
        container=(root / "run/systemd/container").exists(),
        cgroup_v1=not (root / "sys/fs/cgroup/cgroup.controllers").exists(),
        swap=swaps.is_file() and len(swaps.read_text().splitlines()) > 1,
    )


def container() -> Host:
    """The properties within a container of this machine: a machine of the local cloud."""
    return Host(container=True, cgroup_v1=detect().cgroup_v1, swap=False)


def prepare(host: Host, log: Log) -> None:
    """Make the kernel's settings be there, and in a container the mounts writable that kubelet and runc write to."""
    if host.container:
        _unlock(Path("/proc/self/mounts").read_text())
    for module in MODULES:
        subprocess.run(["modprobe", "--quiet", module], check=False, capture_output=True)
    lines = []
    for name, value in SYSCTLS.items():
        file = Path("/proc/sys") / name.replace(".", "/")
        if not file.exists():
            log("host", f"the kernel has no {name}")
            continue
        lines.append(f"{name} = {value}\n")
        if file.read_text().strip() != value:
            file.write_text(value)
    write(Path("/etc/sysctl.d/90-kube-ha.conf"), "".join(lines).encode(), mode=0o644)


def make_user(name: str) -> None:
    """A user for a service, and a group of the same name."""
    try:
        pwd.getpwnam(name)
    except KeyError:
        subprocess.run(
            ["useradd", "--system", "--user-group", "--no-create-home", "--shell=/usr/sbin/nologin", name],
            check=True, capture_output=True,
        )  # fmt: skip


def read_only(mounts: str) -> list[str]:
    """Mount points that runc and the kubelet write to and that are read-only, from /proc/self/mounts."""
    wanted = []
    for line in mounts.splitlines():
        _, point, _, options, *_ = line.split(" ")
        inside = point in {"/sys", "/proc/sys"} or point.startswith("/sys/fs/cgroup")
        if inside and "ro" in options.split(","):
            wanted.append(point)
    return wanted


def _unlock(mounts: str) -> None:
    for point in read_only(mounts):
        # A plain remount asks the superblock, which is the host's: busy.
        subprocess.run(["mount", "-o", "remount,bind,rw", point], check=True, capture_output=True)
    # Volumes that a pod mounts must be seen by the kubelet.
    subprocess.run(["mount", "--make-rshared", "/"], check=True, capture_output=True)
