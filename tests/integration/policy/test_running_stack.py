"""A stack passes the strict policy pack before and after it exists. The long group `policies` runs all stacks."""

import pytest

from kube_ha.cli.stack import up
from kube_ha.operations.steps import SKIP_VARIABLE
from tests.support.emulation.strict import check_stack_settles, strict_engine


@pytest.mark.timeout(300)
def test_stack_passes_the_strict_policies_and_settles(tmp_path):
    with strict_engine(tmp_path, "dev-gke") as engine:
        # The emulated cluster has no API, and an open step is work for every update (program/test_open_steps.py).
        engine.env[SKIP_VARIABLE] = "storage-class,application-checks"
        check_stack_settles(engine)
        assert up.check_policies(engine).is_unchanged
