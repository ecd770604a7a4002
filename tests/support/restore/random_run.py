"""Start `random_faults` in its own network namespace."""

import os
import subprocess
import sys

import pytest

SETTLING_SECONDS = 240
"""Extra time for the last episode, which may start just before the deadline."""


def run_random_faults(seed, seconds):
    if os.geteuid():
        pytest.skip("cuts need a network namespace: root")
    arguments = ["-m", "tests.support.restore.random_faults", f"--seed={seed}", f"--seconds={seconds}"]
    return subprocess.run(
        ["unshare", "--net", "--kill-child", "--fork", sys.executable, *arguments],
        capture_output=True, text=True, check=False, timeout=seconds + SETTLING_SECONDS,
    )  # fmt: skip
