"""A long sequence of random faults on real etcd processes. `SEED=7` repeats a sequence."""

import os
import random

from tests.support.restore.random_run import run_random_faults


def test_random_faults_cause_no_split_brain_and_no_lost_write():
    seed = int(os.environ.get("SEED", random.SystemRandom().randrange(10**6)))
    result = run_random_faults(seed, seconds=400)
    assert result.returncode == 0, f"SEED={seed}\n{result.stdout[-6000:]}{result.stderr[-6000:]}"
