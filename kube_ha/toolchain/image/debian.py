"""The operating system of machines: Debian 12 and what Kubernetes, etcd and the balancers need from it."""

import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from kube_ha.toolchain.image.command import ImageError, run
from kube_ha.toolchain.packages import Apt
from kube_ha.toolchain.tool import DebianPackage

SUITE: Final = "bookworm"

PACKAGES: Final = (
    "ca-certificates",
    "catatonit",  # the process of pod sandboxes, see container_images.py
    "cloud-init",
    "conntrack",
    "curl",
    "dbus",
    "e2fsprogs",
    "ethtool",
    "haproxy",
    "iproute2",
    "iptables",
    "iputils-ping",
    "keepalived",
    "kmod",
    "nftables",
    "procps",
    "python3",
    "socat",
    "systemd",
    "systemd-sysv",
    "udev",
    "util-linux",
)

UNREAD: Final = ("/usr/share/man/*", "/usr/share/doc/*", "/usr/share/info/*", "/usr/share/locale/*")
"""Files that nobody reads on a machine without people."""

CARRIED: Final = ("Acquire::http::", "Acquire::https::", "Acquire::Check-")
"""This machine's apt settings that decide whether a mirror can be reached: proxies, certificates, clock checks."""

KEYRING: Final = Path("/usr/share/keyrings/debian-archive-keyring.gpg")
"""The keys of Debian's archive. On Ubuntu, no other package installs them."""

TARGET_FORMAT: Final = "$(CREATED_BY) $(ORIGIN) $(REPO_URI) $(RELEASE) $(COMPONENT)"


def bootstrap(folder: Path, packages: Iterable[str] = PACKAGES, excluded: Iterable[str] = UNREAD) -> None:
    """Create a Debian root file system in `folder`, without the files that match `excluded`.

    The packages come from this host's Debian mirrors. Another distribution uses mmdebstrap's default mirror.

    Raises:
        WayError: mmdebstrap or the keyring is missing, or mmdebstrap failed.
    """
    if not shutil.which("mmdebstrap"):
        raise ImageError("mmdebstrap is not installed: apt-get install mmdebstrap, or run `make tools`")
    if not KEYRING.exists():
        Apt().obtain(DebianPackage(package="debian-archive-keyring"))
    sources = mirrors(asked("apt-get", "indextargets", "--format", TARGET_FORMAT))
    run(
        "mmdebstrap",
        "--mode=root",
        "--variant=minbase",
        f"--keyring={KEYRING}",
        "--aptopt=APT::Install-Recommends false",
        "--aptopt=Acquire::Retries 3",
        *(f"--aptopt={setting}" for setting in carried(asked("apt-config", "dump"))),
        *(f"--dpkgopt=path-exclude={pattern}" for pattern in excluded),
        f"--include={','.join(packages)}",
        SUITE,
        folder,
        *(["-"] if sources else []),
        feed="\n".join(sources),
    )
    # A machine is not this machine: neither its proxies nor its clock are the machine's own.
    (folder / "etc/apt/apt.conf.d/99mmdebstrap").unlink(missing_ok=True)


def asked(*command: str) -> str:
    """The output of a program of apt; empty if there is no apt."""
    if not shutil.which(command[0]):
        return ""
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def mirrors(targets: str) -> list[str]:
    """Return sources.list lines for Debian's own suite, updates and security fixes, from lines in `TARGET_FORMAT`.

    Vendors such as Docker also publish a suite called bookworm, signed with their own keys. They are left out. If the
    host has no mirror of the suite itself, the result is empty.
    """
    wanted = (SUITE, f"{SUITE}-updates", f"{SUITE}-security")
    found = {
        (address, release, component)
        for created_by, origin, address, release, component in (
            words for words in map(str.split, targets.splitlines()) if len(words) == 5
        )
        if (created_by, origin) == ("Packages", "Debian") and release in wanted
    }
    complete = any((release, component) == (SUITE, "main") for _, release, component in found)
    return sorted(f"deb {' '.join(source)}" for source in found) if complete else []


def carried(configuration: str) -> Iterable[str]:
    """The settings of this machine's apt that the build needs too, from `apt-config dump`."""
    return [line.removesuffix(";") for line in configuration.splitlines() if line.startswith(CARRIED)]
