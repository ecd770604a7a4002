"""Which drills let a rehearsal go on."""

from dataclasses import replace
from subprocess import CompletedProcess

import pytest

from kube_ha.drills import store
from tests.emulation.runs.drilled import has_passed, run_with_retries
from tests.unit.drills.test_judge import run
from tests.unit.drills.test_store import drilled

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
    store.save(replace(drilled(store.next_run_directory(tmp_path, FAULT) / "records.jsonl", 1.0), run=measured))
    assert has_passed(FAULT, tmp_path) is goes_on


def test_a_drill_that_broke_off_does_not_hold(tmp_path):
    store.next_run_directory(tmp_path, FAULT)
    assert not has_passed(FAULT, tmp_path)


@pytest.mark.parametrize(("breaks_off", "attempts"), [(0, 1), (1, 2), (9, 3)])
def test_a_drill_is_run_again_only_while_it_has_no_result(tmp_path, capsys, breaks_off, attempts):
    made = []

    def attempt():
        made.append(CompletedProcess([], 2, "", "no answer"))
        if len(made) > breaks_off:
            failed = replace(run(), missing=("master-2 is away",))
            store.save(replace(drilled(store.next_run_directory(tmp_path, FAULT) / "records.jsonl", 1.0), run=failed))
        return made[-1]

    assert run_with_retries(attempt, FAULT, tmp_path) is made[-1]
    assert len(made) == attempts
    assert capsys.readouterr().err.count("is run again: no answer") == attempts - 1
