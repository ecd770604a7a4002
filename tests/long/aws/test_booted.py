"""The machines of an emulated AWS stack boot from the stack's user data, and leave nothing on this host."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from kube_ha.local.linux import cgroups, netns
from tests.emulation.runs.region import sandbox

REPOSITORY = Path(__file__).parents[3]

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")

STEPS = (
    "preview, create, nodes, replacement, netplan apply, worker, up again, change, roll, application, drain, scale-in,"
    " power loss, deleted Node, volume, refresh, up after refresh, destroy, delete kept, gone"
)


def host_leftovers() -> set[str]:
    """Return the namespaces, cgroups, mounts and directories that an emulated region could leave on this host."""
    loops = subprocess.run(["losetup", "--list", "--noheadings"], capture_output=True, text=True, check=True).stdout
    mounts = Path("/proc/self/mounts").read_text()
    return {
        *netns.names("i-"),
        *cgroups.names(sandbox.PREFIX),
        *(line for line in (loops + mounts).splitlines() if "kube-ha-region-" in line),
        *(folder.name for folder in Path(sandbox.DISK).glob("kube-ha-region-*")),
    }


# On a fresh machine, the run first builds Debian's images and the EBS driver, which takes as long as the run itself.
@pytest.mark.timeout(3000)
def test_aws_stack_lifecycle_with_booted_machines(tmp_path: Path) -> None:
    """The stack starts on Debian 12, and its change step moves it to Debian 13."""
    before = host_leftovers()
    command = [
        sys.executable,
        "-m",
        "tests.emulation.runs",
        "run",
        "--stack=dev-aws",
        "--boot",
        "--old-image",
        # With a space in a key, the instance metadata has no tags.
        "--tag=Cost Center=42",
        f"--report={tmp_path / 'page.html'}",
    ]
    result = subprocess.run(command, cwd=REPOSITORY, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    titles = [line.split("  ")[0] for line in result.stdout.splitlines()]
    assert ", ".join(title for title in titles if title in STEPS.split(", ")) == STEPS
    assert host_leftovers() <= before


@pytest.mark.timeout(1800)
def test_destroyed_stack_is_recovered_from_its_bucket(tmp_path: Path) -> None:
    before = host_leftovers()
    options = ["--stack=dev-aws", "--boot", "--recover", f"--report={tmp_path / 'page.html'}"]
    command = [sys.executable, "-m", "tests.emulation.runs", "run", *options]
    result = subprocess.run(command, cwd=REPOSITORY, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    print(result.stdout)
    assert "with the Secret from the change log" in result.stdout
    assert host_leftovers() <= before
