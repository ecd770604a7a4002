"""`make up` names every problem of a host at once, each with the command that fixes it there."""

import subprocess
import sys

import pytest

from kube_ha.toolchain.environment import REPOSITORY


@pytest.mark.parametrize(("stack", "status"), [("local", 1), ("prod-aws", 0)])
def test_the_check_runs_without_any_library_and_only_for_local_stacks(stack, status):
    command = [sys.executable, "-S", "-m", "kube_ha.local.host_check"]
    env = {"STACK": stack, "KUBE_HA_TIMEOUT_FACTOR": "slow"}
    done = subprocess.run(command, cwd=REPOSITORY, env=env, capture_output=True, text=True, check=False)
    assert done.returncode == status, done.stderr
    assert ("KUBE_HA_TIMEOUT_FACTOR=slow: expected a number" in done.stderr) == bool(status)
