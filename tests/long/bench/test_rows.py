"""`kube-ha bench` takes a sample of every row, and leaves nothing behind."""

import os
import subprocess

import pytest

from kube_ha.local.linux import cgroups
from tests.bench import samples, side_by_side
from tests.support.machines.clone import REPOSITORY


@pytest.mark.timeout(3600)
def test_every_row_gets_a_sample(tmp_path):
    if os.geteuid():
        pytest.skip("boots machines: needs root")
    subprocess.run([REPOSITORY / "bin/kube-ha", "bench", "--row=all", "--runs=1", f"--output={tmp_path}"], check=True)
    taken = {sample.row: sample.values for sample in samples.load(tmp_path)}
    assert tuple(taken) == samples.ROWS
    assert taken["flag"][samples.LOST] == taken["restore"][samples.LOST] == 0
    assert {"program agent", "program etcd", "machine master-3"} <= set(taken["idle"])
    assert taken["servers"][samples.RECEIVED] > 100
    assert not side_by_side.WORK.exists()
    assert cgroups.names() == set()
