"""Machines reach the outside through their host, which forwards nothing for them and keeps its firewall as it is."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from kube_ha.local.provider.egress import COMMAND
from tests.support.provider import outside_scene as scene


def test_a_machine_reaches_the_outside_by_name_and_the_host_is_as_before(tmp_path: Path) -> None:
    if os.geteuid() or not shutil.which(COMMAND):
        pytest.skip(f"makes networks: needs root and {COMMAND} (run `make tools`)")
    inside = ("unshare", "--net", "--mount", "--propagation", "private")
    ran = subprocess.run(
        [*inside, sys.executable, "-m", scene.__name__, str(tmp_path)],
        capture_output=True, text=True, check=False, timeout=60, cwd=Path(__file__).parents[3],
    )  # fmt: skip
    assert ran.returncode == 0, ran.stderr
    assert json.loads(ran.stdout) == {
        "name": scene.WORLD,
        "page": f"{scene.PAGE.decode()} to {scene.HOST}",
        # A cloud gives them to whoever asks from the host.
        "credentials": "",
        "credentials of the host": f"{scene.PAGE.decode()} to {scene.HOST}",
        "changed rules": False,
        "left": "",
    }
