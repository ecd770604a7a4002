"""Debian as its image for EC2 comes, as a root file system: what a launch template's user data meets at boot.

Packages are those of Debian's own lists for that image (salsa.debian.org/cloud-team/debian-cloud-images: the classes of
`bookworm` and EC2), without what only a machine of its own has: kernel, boot loader, their updates.
"""

import platform
from pathlib import Path
from typing import Final

from kube_ha.toolchain import cache, store
from kube_ha.toolchain.image import debian, stage
from kube_ha.toolchain.progress import console, step

PACKAGES: Final = (
    "amazon-ec2-utils", "apparmor", "apt-listchanges", "apt-utils", "awscli", "bash-completion", "bind9-host",
    "ca-certificates", "cloud-guest-utils", "cloud-init", "cloud-initramfs-growroot", "curl", "ethtool", "init",
    "iptables", "iputils-ping", "less", "libnss-myhostname", "libpam-systemd", "man-db", "manpages", "nano",
    "netbase", "netplan.io", "openssh-server", "pciutils", "polkitd", "psmisc", "reportbug", "screen", "socat",
    "ssh-import-id", "sudo", "systemd-resolved", "systemd-timesyncd", "tcpdump", "traceroute", "unattended-upgrades",
    "uuid-runtime", "vim", "vim-tiny", "whiptail", "xz-utils", "zstd",
)  # fmt: skip

FILES: Final = {
    "etc/default/locale": "LANG=C.UTF-8\n",
    "etc/hostname": "localhost\n",
    # Made by systemd at the first boot, each machine's own.
    "etc/machine-id": "",
}

LEFT_OUT: Final = (
    # Timers that would look for a mirror in the middle of a rehearsal.
    "apt-daily.timer",
    "apt-daily-upgrade.timer",
    "man-db.timer",
)


def build() -> Path:
    """The folder whose `root` is the file system, made if it is not there.

    Raises:
        ImageError: there is no mmdebstrap, or it failed.
    """
    complete = place()
    if not complete.exists():
        with store.lock(lambda holder: console.print(f"waiting for {holder}, which holds {cache.root()}")):
            if not complete.exists():
                make(complete)
    return complete


def place() -> Path:
    """Where it is: named by what goes into it."""
    inputs = {"machine": platform.machine(), "recipe": Path(__file__).read_text()}
    return cache.root() / "stock" / f"debian-{stage.fingerprint(inputs)}"


def make(complete: Path) -> None:
    """Bootstrap it; what is left of an interrupted build or of another recipe goes."""
    complete.parent.mkdir(parents=True, exist_ok=True)
    used = stage.uses()
    stage.remove(other for other in complete.parent.iterdir() if str(other) not in used)
    partial = complete.with_name(f"{complete.name}{stage.PARTIAL}")
    partial.mkdir()
    with step("stock image: Debian 12 as on EC2"):
        root = partial / "root"
        debian.bootstrap(root, PACKAGES, excluded=())
        for path, content in FILES.items():
            (root / path).write_text(content)
        for unit in LEFT_OUT:
            (root / "etc/systemd/system" / unit).symlink_to("/dev/null")
    partial.rename(complete)


if __name__ == "__main__":
    print(build())
