"""Tests of the sandbox in which emulated machines boot."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from kube_ha.local.linux import cgroups
from tests.emulation.runs.region import sandbox
from tests.support.agent.processes import is_running

REPOSITORY = Path(__file__).parents[3]

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")


SANDBOX_SCRIPT = "mount -t tmpfs tmpfs /mnt; ip link add here type dummy; touch $TMPDIR/ready; sleep 1234.5"


def test_killing_a_sandbox_kills_all_its_processes(tmp_path: Path) -> None:
    code = f"from tests.emulation.runs.region import sandbox; sandbox.run('sh', '-c', {SANDBOX_SCRIPT!r})"
    outer = subprocess.Popen([sys.executable, "-c", code], cwd=REPOSITORY)
    deadline = time.monotonic() + 60
    while not sleeping() and time.monotonic() < deadline:
        time.sleep(0.1)
    assert sleeping()
    outer.send_signal(signal.SIGKILL)
    outer.wait()
    deadline = time.monotonic() + 10
    while sleeping() and time.monotonic() < deadline:
        time.sleep(0.1)
    assert not sleeping()
    sandbox.remove_stale_runs()
    assert not cgroups.names(f"{sandbox.PREFIX}{outer.pid}-")


def test_cloud_emulator_has_the_cpu_weight_of_all_machines_together(tmp_path: Path) -> None:
    weights_file = tmp_path / "weights"
    code = f"""
from pathlib import Path
from kube_ha.local.provider import cgroups
from tests.emulation.runs.region import sandbox
sandbox.cgroup_prefix(sandbox.label() + "-machine", 64)
sandbox.set_cloud_cpu_weight(10)
names = (sandbox.label() + "-cloud", sandbox.label() + "-machine")
groups = [top / cgroups.PARENT / name for top in cgroups.hierarchies() for name in names]
files = [group / name for group in groups for name in ("cpu.weight", "cpu.shares")]
Path({str(weights_file)!r}).write_text("".join(file.read_text() for file in files if file.exists()))
"""
    assert sandbox.run(sys.executable, "-c", code) == 0
    cloud, machine = map(int, weights_file.read_text().split())
    assert cloud == 10 * machine


def sleeping() -> bool:
    """Return whether the last command of the sandbox script is running."""
    return is_running("sleep", "1234.5")
