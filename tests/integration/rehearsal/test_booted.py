"""The machines of a cloud's stack boot from its own user data, and nothing of them is left on this host."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from kube_ha.local.provider import cgroups
from kube_ha.local.provider.processes import arguments
from tests.emulation.runs.region import sandbox

REPOSITORY = Path(__file__).parents[3]

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")


WITHIN = "mount -t tmpfs tmpfs /mnt; ip link add here type dummy; touch $TMPDIR/ready; sleep 1234.5"


def test_whoever_ends_a_sandbox_ends_all_that_is_in_it(tmp_path: Path) -> None:
    code = f"from tests.emulation.runs.region import sandbox; sandbox.run('sh', '-c', {WITHIN!r})"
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


def test_the_cloud_of_a_sandbox_weighs_as_much_as_its_machines(tmp_path: Path) -> None:
    told = tmp_path / "weights"
    code = f"""
from pathlib import Path
from kube_ha.local.provider import cgroups
from tests.emulation.runs.region import sandbox
sandbox.joined(sandbox.label() + "-machine", 64)
sandbox.weigh_cloud(10)
names = (sandbox.label() + "-cloud", sandbox.label() + "-machine")
groups = [top / cgroups.PARENT / name for top in cgroups.hierarchies() for name in names]
files = [group / name for group in groups for name in ("cpu.weight", "cpu.shares")]
Path({str(told)!r}).write_text("".join(file.read_text() for file in files if file.exists()))
"""
    assert sandbox.run(sys.executable, "-c", code) == 0
    cloud, machine = map(int, told.read_text().split())
    assert cloud == 10 * machine


def sleeping() -> bool:
    """Whether the sandbox's last command runs."""
    return any(arguments(int(one.name)) == ["sleep", "1234.5"] for one in Path("/proc").glob("[0-9]*"))
