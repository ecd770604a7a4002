"""One instance with power: a stock Debian in systemd-nspawn that takes itself for one of EC2."""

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

from kube_ha.local.provider import cgroups, netns, volumes
from kube_ha.local.provider.commands import run
from kube_ha.local.provider.processes import POWER_OFF_SIGNAL, Process, arguments, children, process
from kube_ha.local.provider.roots import Disk
from kube_ha.offline.rehearsal.region.listing import Instance, Volume
from kube_ha.offline.rehearsal.region.sandbox import joined
from kube_ha.offline.rehearsal.region.services import RegionError

REBOOTS: Final = 133
"""systemd-nspawn's exit status when its machine wants to be started again."""

INIT_SECONDS: Final = 30.0
PATH: Final = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
MEMORY_MB: Final = 4096
"""At most: a master takes a good one of it."""

# PID 1 until systemd is. /sys is that of the machine's own network namespace, and says what EC2's hypervisor does: by
# that cloud-init knows where it is.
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
shift
exec "$@"
"""

# Debian's image has this for clouds whose interfaces cannot be told by a permanent address, as a veth's cannot.
NETPLAN: Final = "network: {version: 2, ethernets: {all-en: {match: {name: en*}, dhcp4: true}}}\n"

AUTHORITY: Final = "etc/ssl/emulated-aws.pem"
AWS_SETTINGS: Final = f"[default]\nca_bundle = /{AUTHORITY}\n"


@dataclass(frozen=True)
class Attached:
    """A volume that a machine has."""

    volume: Volume
    file: Path
    number: int
    """Of its device."""
    descriptor: int
    """Keeps the device."""


class Machine:
    """An instance, from its first boot to its end. Its disk outlives a reboot, as on EC2."""

    def __init__(self, instance: Instance, disk: Disk, *, image: Path, authority: str, label: str) -> None:
        self.instance, self.disk, self.label = instance, disk, label
        self.begun = time.monotonic()
        self.attached: dict[str, Attached] = {}
        """By the volumes' ids."""
        files = {"root/.aws/config": AWS_SETTINGS, AUTHORITY: authority, "etc/netplan/90-default.yaml": NETPLAN}
        self.disk.prepare(image, files)
        self.disk.containerd.mkdir(exist_ok=True)
        self.boot()

    def boot(self) -> None:
        """Switch it on.

        Raises:
            RegionError: its init did not start.
        """
        with self.disk.console.open("ab") as console:
            self.container = subprocess.Popen(
                [*joined(self.label, MEMORY_MB), *self._nspawn()],
                stdin=subprocess.DEVNULL,
                stdout=console,
                stderr=subprocess.STDOUT,
            )
        self.init = self._init()
        for attached in self.attached.values():
            self._show(attached)

    def _nspawn(self) -> Iterator[str]:
        yield from ("systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--settings=no")
        yield from (f"--directory={self.disk.root}", f"--machine={self.label}")
        yield f"--network-namespace-path={netns.path(self.instance.id)}"
        yield from ("--capability=all", "--bind=/dev/kmsg", "--resolv-conf=off", "--link-journal=no")
        yield from ("--console=read-only", "--system-call-filter=bpf keyctl perf_event_open add_key")
        # An overlay cannot lie on an overlay.
        yield f"--bind={self.disk.containerd}:/var/lib/containerd"
        identity = f"ec2b2c1f-0000-4000-8000-{self.instance.id[-12:]}"
        yield from ("/bin/sh", "-c", START, "sh", identity, "/sbin/init", "ci.ds=Ec2")
        yield from ("systemd.journald.forward_to_console=1", "systemd.journald.max_level_console=info")

    def _init(self) -> Process:
        deadline = time.monotonic() + INIT_SECONDS
        while self.container.poll() is None and time.monotonic() < deadline:
            for pid in children(self.container.pid):
                if arguments(pid)[:1] == ["/sbin/init"]:
                    return process(pid)
            time.sleep(0.05)
        raise RegionError(f"{self}: its init did not start.\n{self.last_lines()}")

    def __str__(self) -> str:
        return f"{self.instance.name} ({self.instance.id})"

    def last_lines(self, count: int = 20) -> str:
        """The end of its console."""
        return "\n".join(f"    {line}" for line in self.disk.last_lines(count)) or "    (its console is empty)"

    def attach(self, volume: Volume, file: Path) -> None:
        """Give it a volume, a file that is made if it is not there. One that it has grows with what EC2 says."""
        there = self.attached.get(volume.id)
        if there and there.volume == volume:
            return
        volumes.create(file, volume.gib * 1024)
        if there:
            self.attached[volume.id] = replace(there, volume=volume)
            return
        device = run("losetup", "--find", "--show", "--nooverlap", str(file)).strip()
        number = next(free for free in count(1) if free not in {one.number for one in self.attached.values()})
        attached = self.attached[volume.id] = Attached(volume, file, number, os.open(device, os.O_RDONLY))
        # In use, it is only marked: the kernel detaches it after the last who has it open, and be it because we died.
        run("losetup", "--detach", device)
        self._show(attached)

    def _show(self, attached: Attached) -> None:
        """Have a volume appear, as udev names it on Nitro."""
        node, link = self._names(attached)
        os.mknod(node, stat.S_IFBLK | 0o600, os.fstat(attached.descriptor).st_rdev)
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(f"../../{node.name}")

    def _names(self, attached: Attached) -> tuple[Path, Path]:
        """A volume's device, and the link by its serial number."""
        devices = Path(f"/proc/{self.init.pid}/root/dev")
        serial = f"nvme-Amazon_Elastic_Block_Store_{attached.volume.id.replace('-', '')}"
        return devices / f"nvme{attached.number}n1", devices / "disk/by-id" / serial

    def detach(self, identity: str) -> None:
        """Take a volume away while it runs."""
        attached = self.attached.pop(identity)
        for name in self._names(attached):
            name.unlink(missing_ok=True)
        os.close(attached.descriptor)
        volumes.detach(attached.file)

    def run(self, *command: str) -> str:
        """The output of a command run as root on the machine; nothing of this host's environment is there."""
        within = ("nsenter", f"--target={self.init.pid}", "--mount", "--uts", "--ipc", "--net", "--pid", "--")
        return run(*within, "env", "-i", "HOME=/root", f"PATH={PATH}", *command)

    def release(self) -> None:
        """Give its volumes back."""
        for attached in self.attached.values():
            os.close(attached.descriptor)
        for attached in self.attached.values():
            volumes.detach(attached.file)
        self.attached = {}

    def power_off(self, seconds: float) -> None:
        """Ask it to shut down, as EC2 does; after `seconds` it is switched off."""
        self.init.send(POWER_OFF_SIGNAL)
        try:
            self.container.wait(seconds)
        except subprocess.TimeoutExpired:
            self.cut_power()

    def cut_power(self) -> None:
        """End it at once."""
        self.init.send(signal.SIGKILL)
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.container.wait(10)
        self.container.kill()
        self.container.wait()

    def forget(self) -> None:
        """Remove what a kernel forgets when it ends: the kubelet would look for the cgroups of pods that were."""
        cgroups.remove(self.label)
