"""Install the wheel outside the clone, and run commands there."""

import os
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

from kube_ha import __version__
from tests.support.program.examples import IGNORED_FILES, ROOT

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


def check_programs(project: Path, wheel: str, sdk: str) -> None:
    """Run the stacks, the examples and the docs' code under the public mocks, with version `sdk` of Pulumi's SDK."""
    install(project, wheel, f"pulumi=={sdk}", "pulumi-awsx==3.11.0", "pulumi-kubernetes==4.34.2")
    for folder in ("docs", "examples"):
        shutil.copytree(ROOT / folder, project / folder, symlinks=True, ignore=IGNORED_FILES)
    assert not [path for path in project.glob("examples/*/*") if path.is_symlink()]
    shutil.copy(ROOT / "README.md", project / "docs")
    files = (Path(__file__).with_name("installed_checks.py"), ROOT / "tests/unit/testing/test_mocks.py")
    run(project, PYTHON, "-m", "pytest", "-q", "--tb=short", *(shutil.copy(file, project) for file in files), SDK=sdk)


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
