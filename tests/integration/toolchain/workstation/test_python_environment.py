"""Tests that the Makefile repairs a broken virtual environment."""

import shutil
import subprocess
import sys

from kube_ha.toolchain import python_environment
from kube_ha.toolchain.environment import REPOSITORY


def without_pip(folder):
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)


def test_environment_without_pip_is_recreated_and_a_usable_one_is_kept(tmp_path):
    without_pip(tmp_path / ".venv")
    assert not python_environment.is_usable(tmp_path / ".venv")
    assert python_environment.ensure(tmp_path / ".venv") == ""
    assert python_environment.is_usable(tmp_path / ".venv")
    (tmp_path / ".venv/installed").touch()
    assert python_environment.ensure(tmp_path / ".venv") == ""
    assert (tmp_path / ".venv/installed").exists()


def test_old_python_error_explains_how_to_choose_another(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "version_info", (3, 14, 8))
    assert "make environment PYTHON=" in python_environment.ensure(tmp_path / ".venv")
    assert not (tmp_path / ".venv").exists()


def test_make_does_not_trust_the_stamp_of_a_broken_environment(tmp_path):
    for name in ("Makefile", "requirements.lock", "requirements-dev.lock"):
        shutil.copy(REPOSITORY / name, tmp_path)
    without_pip(tmp_path / ".venv")
    checksum = subprocess.run(["cksum", tmp_path / "requirements.lock"], capture_output=True, text=True, check=True)
    (tmp_path / f".venv/.synced-{checksum.stdout.split()[0]}").touch()
    planned = subprocess.run(
        ["make", "--dry-run", "up"], cwd=tmp_path, capture_output=True, text=True, check=True
    ).stdout
    assert planned.index("workstation_check") < planned.index("python_environment.py") < planned.index("pip install")


def test_make_finds_the_python_that_uv_installed_outside_path(tmp_path):
    shutil.copy(REPOSITORY / "Makefile", tmp_path)
    for name in ("requirements.lock", "requirements-dev.lock", ".local/bin/python3.15"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    (tmp_path / "bin").mkdir()
    for name in ("cat", "cksum", "cut", "id"):
        (tmp_path / "bin" / name).symlink_to(shutil.which(name))
    env = {"PATH": str(tmp_path / "bin"), "HOME": str(tmp_path)}
    planned = subprocess.check_output([shutil.which("make"), "-n", "environment"], cwd=tmp_path, env=env, text=True)
    assert f"{tmp_path}/.local/bin/python3.15 -I kube_ha/toolchain/python_environment.py" in planned
