"""Install the wheel outside the clone, and run commands there."""

import os
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

from kube_ha import __version__
from tests.support.program.examples import ROOT

UV = (sys.executable, "-m", "uv")
PYTHON = ".venv/bin/python"
KUBE_HA = ".venv/bin/kube-ha"
WHEEL = f"kube_ha-{__version__}-py3-none-any.whl"


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> str:
    """Build the wheel, and return its path."""
    dist = tmp_path_factory.mktemp("dist")
    run(ROOT, *UV, "build", "--quiet", "--wheel", "--out-dir", str(dist))
    return str(dist / WHEEL)


def install(project: Path, *requirements: str) -> None:
    """Create the project's .venv with `requirements`. Their dependencies come from the environment of the tests."""
    run(project, *UV, "venv", "--quiet", "--python", sys.executable, ".venv")
    run(project, *UV, "pip", "install", "--quiet", "--no-deps", "--python", PYTHON, *requirements)
    (site_packages(project) / "dependencies.pth").write_text(f"{sysconfig.get_path('purelib')}\n")


def run(directory: Path, *command: str, status: int = 0, **variables: str) -> str:
    """Run a command, check its exit status, and return its standard output and standard error."""
    env = {name: value for name, value in os.environ.items() if name not in ("PYTHONPATH", "VIRTUAL_ENV")}
    result = subprocess.run(command, cwd=directory, env=env | variables, capture_output=True, text=True, check=False)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout + result.stderr


def site_packages(project: Path) -> Path:
    return next((project / ".venv/lib").glob("python3*/site-packages"))
