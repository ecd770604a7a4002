"""A running instance: a stock Debian image in systemd-nspawn that detects its environment as EC2."""

import contextlib
import os
import signal
import stat
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path
from typing import Final

from kube_ha.local.linux import cgroups, netns, volumes
from kube_ha.local.linux.commands import run
from kube_ha.local.linux.disks import Disk
from kube_ha.local.linux.processes import POWER_OFF_SIGNAL, Process, arguments, children, process
from tests.emulation.runs.region import image_faults
from tests.emulation.runs.region.listing import Instance, Volume
from tests.emulation.runs.region.sandbox import cgroup_prefix
from tests.emulation.runs.region.services import RegionError

REBOOT_EXIT_STATUS: Final = 133

INIT_SECONDS: Final = 30.0
PATH: Final = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
MEMORY_MB: Final = 4096
"""Memory limit for each machine. A control plane node uses a little more than 1 GiB."""

# This script runs as PID 1 before systemd. It mounts /sys for the machine's network namespace and adds EC2's hypervisor
# UUID, which cloud-init uses to detect EC2. Debian 13's DHCP client needs to write the network's sysctls.
START: Final = """\
set -eu
mount --make-rprivate /
mkdir -p /run/sys /run/groups
mount -t sysfs sysfs /run/sys
mount --rbind /sys/fs/cgroup /run/groups
mount -t tmpfs -o mode=755 tmpfs /sys
for entry in /run/sys/*; do mkdir "/sys/${entry##*/}"; mount --bind "$entry" "/sys/${entry##*/}"; done
mount --rbind /run/groups /sys/fs/cgroup
mkdir /sys/hypervisor
echo "$1" > /sys/hypervisor/uuid
umount -l /run/groups /run/sys
rmdir /run/groups /run/sys
mount -o remount,bind,ro /sys
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,rw /proc/sys/net
shift
exec "$@"
"""

# Debian's image uses this configuration for interfaces without a permanent MAC address. A veth has none.
NETPLAN: Final = "network: {version: 2, ethernets: {all-en: {match: {name: en*}, dhcp4: true}}}\n"

CA_FILE: Final = "etc/ssl/emulated-aws.pem"
AWS_SETTINGS: Final = f"[default]\nca_bundle = /{CA_FILE}\n"


@dataclass(frozen=True)
class Attached:
    volume: Volume
    file: Path
    number: int
    """The number N in the device name /dev/nvmeNn1."""
    descriptor: int
    """Open file descriptor that keeps the loop device attached."""


class Machine:
    """An instance from first boot to termination. Its disk survives a reboot, as on EC2."""

    def __init__(self, instance: Instance, disk: Disk, *, image: Path, ca_certificate: str, label: str) -> None:
        self.instance, self.disk, self.label = instance, disk, label
        self.started_at = time.monotonic()
        self.attached: dict[str, Attached] = {}
        files = {"root/.aws/config": AWS_SETTINGS, CA_FILE: ca_certificate, "etc/netplan/90-default.yaml": NETPLAN}
        self.disk.prepare(image, {**files, **image_faults.files_of(instance.image)})
        self.disk.containerd.mkdir(exist_ok=True)
        self.boot()

    def boot(self) -> None:
        with self.disk.console.open("ab") as console:
            self.container = subprocess.Popen(
                [*cgroup_prefix(self.label, MEMORY_MB), *self._nspawn()],
                stdin=subprocess.DEVNULL,
                stdout=console,
                stderr=subprocess.STDOUT,
            )
        self.init = self._init()
        cgroups.show_memory_limit(self.label)
        for attached in self.attached.values():
            self._create_device(attached)

    def _nspawn(self) -> Iterator[str]:
        yield from ("systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--settings=no")
        yield from (f"--directory={self.disk.root}", f"--machine={self.label}")
        yield f"--network-namespace-path={netns.path(self.instance.id)}"
        yield from ("--capability=all", "--bind=/dev/kmsg", "--resolv-conf=off", "--link-journal=no")
        yield from ("--console=read-only", "--system-call-filter=bpf keyctl perf_event_open add_key")
        # containerd cannot create overlay mounts on top of another overlay file system.
        yield f"--bind={self.disk.containerd}:/var/lib/containerd"
        uuid = f"ec2b2c1f-0000-4000-8000-{self.instance.id[-12:]}"
        yield from ("/bin/sh", "-c", START, "sh", uuid, "/sbin/init", "ci.ds=Ec2")
        # Debian 13's systemd needs this on a host with cgroup v1.
        yield "SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1"
        yield from ("systemd.journald.forward_to_console=1", "systemd.journald.max_level_console=info")

    def _init(self) -> Process:
        deadline = time.monotonic() + INIT_SECONDS
        while self.container.poll() is None and time.monotonic() < deadline:
            for pid in children(self.container.pid):
                if arguments(pid)[:1] == ["/sbin/init"]:
                    return process(pid)
            time.sleep(0.05)
        raise RegionError(f"{self}: the init process did not start.\n{self.last_lines()}")

    def __str__(self) -> str:
        return f"{self.instance.name} ({self.instance.id})"

    def last_lines(self, count: int = 20) -> str:
        return "\n".join(f"    {line}" for line in self.disk.last_lines(count)) or "    (the console is empty)"

    def attach(self, volume: Volume, file: Path) -> None:
        """Attach a volume, creating its backing file if needed. Grow an attached volume to the size that EC2 lists."""
        existing = self.attached.get(volume.id)
        if existing and existing.volume == volume:
            return
        volumes.create(file, volume.gib * 1024)
        if existing:
            self.attached[volume.id] = replace(existing, volume=volume)
            return
        device = run("losetup", "--find", "--show", "--nooverlap", str(file)).strip()
        number = next(free for free in count(1) if free not in {other.number for other in self.attached.values()})
        attached = self.attached[volume.id] = Attached(volume, file, number, os.open(device, os.O_RDONLY))
        # The device is open, so this only marks it. The kernel detaches it at the last close, even if this process
        # dies.
        run("losetup", "--detach", device)
        self._create_device(attached)

    def _create_device(self, attached: Attached) -> None:
        """Create a volume's device node and link, with the names that udev uses on Nitro instances."""
        node, link = self._device_paths(attached)
        os.mknod(node, stat.S_IFBLK | 0o600, os.fstat(attached.descriptor).st_rdev)
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(f"../../{node.name}")

    def _device_paths(self, attached: Attached) -> tuple[Path, Path]:
        devices = Path(f"/proc/{self.init.pid}/root/dev")
        serial = f"nvme-Amazon_Elastic_Block_Store_{attached.volume.id.replace('-', '')}"
        return devices / f"nvme{attached.number}n1", devices / "disk/by-id" / serial

    def detach(self, volume_id: str) -> None:
        attached = self.attached.pop(volume_id)
        for name in self._device_paths(attached):
            name.unlink(missing_ok=True)
        os.close(attached.descriptor)
        volumes.detach(attached.file)

    def run(self, *command: str) -> str:
        """Run a command as root on the machine, with a clean environment, and return its output."""
        nsenter = ("nsenter", f"--target={self.init.pid}", "--mount", "--uts", "--ipc", "--net", "--pid", "--")
        return run(*nsenter, "env", "-i", "HOME=/root", f"PATH={PATH}", *command)

    def release(self) -> None:
        """Detach all volumes."""
        for attached in self.attached.values():
            os.close(attached.descriptor)
        for attached in self.attached.values():
            volumes.detach(attached.file)
        self.attached = {}

    def power_off(self, seconds: float) -> None:
        """Request a graceful shutdown, as EC2 does, and cut the power after `seconds`."""
        self.init.send(POWER_OFF_SIGNAL)
        try:
            self.container.wait(seconds)
        except subprocess.TimeoutExpired:
            self.cut_power()

    def cut_power(self) -> None:
        self.init.send(signal.SIGKILL)
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.container.wait(10)
        self.container.kill()
        self.container.wait()

    def remove_cgroups(self) -> None:
        """Remove the machine's cgroups, as a real reboot would. Otherwise the kubelet finds the cgroups of old pods."""
        cgroups.remove(self.label)
