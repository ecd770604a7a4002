"""The package, installed from a Git URL as docs/installation.md describes, runs a local cluster outside the clone."""

import os
import subprocess
import sys

import pytest

from kube_ha import __version__
from kube_ha.toolchain.tools.offline_package import SUBDIRECTORY

pytestmark = pytest.mark.timeout(1800)

STACK = "local-development"


def test_the_installed_package_creates_verifies_and_destroys_a_cluster(clone, tmp_path):
    repository, project = tmp_path / "kube-ha.git", tmp_path / "infrastructure"
    project.mkdir()
    env = {name: value for name, value in os.environ.items() if not name.startswith(("PULUMI", "PYTHONPATH", "CI"))}
    env["PATH"] = f"{project}/.venv/bin:{os.defpath}:/usr/sbin"

    def run(*command):
        result = subprocess.run(command, cwd=project, env=env, capture_output=True, text=True, check=False)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout

    git = ("git", f"--git-dir={repository}", f"--work-tree={clone}", "-c", "user.name=test", "-c", "user.email=a@test")
    run("git", "init", "--bare", repository)
    run(*git, "add", "--all")
    run(*git, "commit", "--message=release")
    # The pip of Debian 12 refuses a URL without a host.
    url = f"git+file://localhost{repository}"
    run(sys.executable, "-m", "venv", ".venv")
    run("pip", "install", f"kube-ha @ {url}", f"kube-ha-offline @ {url}#subdirectory={SUBDIRECTORY}")
    assert run("kube-ha", "--version").split() == ["kube-ha", __version__]

    run("kube-ha", "new", STACK)
    try:
        run("kube-ha", "up", "--stack", STACK)
        run("kube-ha", "verify", "--stack", STACK)
    finally:
        run("kube-ha", "down", "--stack", STACK)
