"""Minimal bootable image: a shell as init, and the few host binaries that tests run inside it."""

import shutil
import subprocess
from pathlib import Path

BINARIES = ("sh", "mkdir", "sleep", "cat", "mount", "umount", "mkfs.ext4", "blkid", "touch", "ls")

# Signal 38 is SIGRTMIN+4, which makes systemd power off when it is PID 1.
INIT = """#!/bin/sh
trap 'echo powering off; exit 0' 38
mkdir -p /run/cloud-init
echo "up: $(cat /var/lib/cloud/seed/nocloud/user-data)"
while :; do sleep 3600 & wait; done
"""


def build(folder: Path, init: str = INIT) -> Path:
    """Build the image in `folder` and return `folder`."""
    root = folder / "root"
    for name in ("bin", "sbin", "etc", "usr/lib", "proc", "sys", "dev", "run", "tmp", "var", "mnt"):
        (root / name).mkdir(parents=True)
    (root / "usr/lib/os-release").write_text("ID=tiny\n")
    for name in BINARIES:
        binary = shutil.which(name, path="/usr/bin:/bin:/usr/sbin:/sbin")
        assert binary, f"{name} is not installed on this host"
        _copy(Path(binary), root / "bin" / name, root)
    (root / "sbin/init").write_text(init)
    (root / "sbin/init").chmod(0o755)
    return folder


def _copy(binary: Path, target: Path, root: Path) -> None:
    shutil.copy(binary.resolve(), target)
    for line in subprocess.run(["ldd", str(binary)], capture_output=True, text=True, check=True).stdout.splitlines():
        library = next((word for word in line.split() if word.startswith("/")), None)
        if library:
            destination = root / library.lstrip("/")
            destination.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(library, destination)
