"""Install programs from conda-forge that only tests run."""

import fcntl
import shutil
import subprocess
from collections.abc import Mapping
from pathlib import Path

import pytest

from kube_ha.toolchain import cache

INSTALLER = "micromamba"


def installed(name: str, packages: Mapping[str, str]) -> Path:
    """Install these versions of the packages once, and return their directory."""
    folder = cache.root() / "tests" / "-".join([name, *packages.values()])
    folder.parent.mkdir(parents=True, exist_ok=True)
    with (folder.parent / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not folder.exists():
            if not shutil.which(INSTALLER):
                pytest.skip(f"installing {', '.join(packages)} needs {INSTALLER}")
            partial_folder = folder.parent / f"{folder.name}.part"
            shutil.rmtree(partial_folder, ignore_errors=True)
            create = (INSTALLER, "create", "--yes", "--quiet", f"--prefix={partial_folder}", "--channel=conda-forge")
            subprocess.run([*create, *map("=".join, packages.items())], check=True)
            partial_folder.rename(folder)
    return folder
