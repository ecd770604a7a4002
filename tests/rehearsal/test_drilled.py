"""Which drills let a rehearsal go on."""

from dataclasses import replace

import pytest

from kube_ha.drills import store
from kube_ha.offline.rehearsal.drilled import held
from tests.drills.test_judge import run
from tests.drills.test_store import drilled

FAULT = "zone-silent"


@pytest.mark.parametrize(
    ("measured", "goes_on"),
    [
        pytest.param(run(), True, id="well"),
        pytest.param(run(took=2.0), True, id="slow"),
        pytest.param(replace(run(), probe_late=5.0), True, id="void"),
        pytest.param(replace(run(), probe_late=5.0, broken_registers=("r-1",)), False, id="void and wrong"),
        pytest.param(replace(run(), missing=("master-2 is away",)), False, id="no redundancy"),
    ],
)
def test_only_times_may_be_missed(tmp_path, measured, goes_on):
    store.save(replace(drilled(store.folder(tmp_path, FAULT) / "records.jsonl", 1.0), run=measured))
    assert held(FAULT, tmp_path) is goes_on


def test_a_drill_that_broke_off_does_not_hold(tmp_path):
    store.folder(tmp_path, FAULT)
    assert not held(FAULT, tmp_path)
