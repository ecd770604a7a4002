"""The disk of a guest that looks like a user's laptop: Debian's stock kernel, systemd, sudo, swap and this checkout."""

import shutil
import subprocess
import sys
from pathlib import Path

from kube_ha.toolchain import cache
from kube_ha.toolchain.image import debian, stage
from kube_ha.toolchain.image.command import chroot_command, run
from kube_ha.toolchain.machines import artifacts
from kube_ha.toolchain.platforms import host_platform
from kube_ha.toolchain.tools import versions
from kube_ha.toolchain.tools.tool import DebianPackage
from tests.support.machines.clone import NOT_CLONED, REPOSITORY
from tests.support.toolchain.cached import built_once

USER = "user"
CHECKOUT = Path(f"/home/{USER}/kube-ha")
DISK_GIB = 40

PACKAGES = (
    *(f"linux-image-{host_platform().architecture}", "systemd", "systemd-sysv", "udev", "dbus", "qemu-guest-agent"),
    # The libraries of Debian's Python also serve a Python that was built on this host.
    *("ca-certificates", "make", "python3", "python3-venv", "sudo"),
    # The guest has no network, so preinstall the packages that `make up` would install.
    *(
        method.package
        for tool in versions.TOOLS
        for method in tool.install_methods
        if isinstance(method, DebianPackage) and not tool.on_demand and tool.name not in versions.TEST_ONLY_TOOLS
    ),
)


def system():
    """Return the guest's root file system, which is built once and kept in the cache."""

    def build(root):
        for outdated in root.parent.iterdir():
            shutil.rmtree(outdated)
        debian.bootstrap(root, PACKAGES)
        run(*chroot_command(root, "useradd", "--create-home", "--uid=1000", USER))
        (root / "etc/sudoers.d/user").write_text(f"{USER} ALL=(ALL) NOPASSWD: ALL\n")
        (root / "etc/hostname").write_text("laptop\n")
        (root / "etc/hosts").write_text("127.0.0.1 localhost laptop\n")
        (root / "etc/resolv.conf").write_text("")

    return built_once(f"guest/{stage.fingerprint({'packages': PACKAGES})}", build)


def write(disk):
    """Write a disk with the system, this checkout, its Python, and the tools and machine image of this host."""
    artifacts.load()
    with disk.open("wb") as file:
        file.truncate(DISK_GIB << 30)
    subprocess.run(["mkfs.ext4", "-q", disk], check=True)
    root = disk.with_suffix(".mounted")
    root.mkdir(exist_ok=True)
    subprocess.run(["mount", "-o", "loop", disk, root], check=True)
    try:
        subprocess.run(["cp", "--archive", f"{system()}/.", root], check=True)
        # The cache and the environment contain absolute paths. One `cp` keeps the hard links between them.
        tools = [path for path in cache.root().iterdir() if path.name not in ("go", "guest", "stock", "images")]
        environment = Path(sys.prefix).resolve()
        # Tools that install Python may reach it through a symbolic link.
        base = {Path(sys.base_prefix), Path(sys.base_prefix).resolve()} - {Path("/usr")}
        python = [environment, *base]
        subprocess.run(["cp", "--archive", "--parents", *tools, *python, root], cwd="/", check=True)
        for folder in {parent for path in python for parent in path.parents}:
            inside(root, folder).chmod(0o755)
        # Debian empties /tmp at boot, and this checkout's environment may be there.
        (root / "etc/tmpfiles.d/tmp.conf").write_text("d /tmp 1777 root root -\n")
        inside(root, cache.root()).chmod(0o700)
        shutil.copytree(REPOSITORY, inside(root, CHECKOUT), ignore=shutil.ignore_patterns(*NOT_CLONED))
        inside(root, CHECKOUT / ".venv").symlink_to(environment)
        with inside(root, CHECKOUT / "stacks/Pulumi.local-development.yaml").open("r+") as file:
            text = file.read().replace("config:\n", "config:\n  kube-ha:workers: [{name: general, count: 1}]\n")
            file.seek(0)
            file.write(text)
        subprocess.run(["chown", "-hR", "1000:1000", inside(root, CHECKOUT)], check=True)
    finally:
        subprocess.run(["umount", root], check=True)


def inside(root, path):
    return root / path.relative_to("/")
