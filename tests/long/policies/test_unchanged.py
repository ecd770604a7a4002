"""The policy check of `kube-ha up` finds nothing to do for a stack that is up to date."""

import pytest

from kube_ha.cli.stack import up
from kube_ha.operations.steps import SKIP_VARIABLE
from tests.support.emulation.strict import check_stack_settles, strict_engine


@pytest.mark.timeout(300)
def test_a_settled_stack_is_reported_as_unchanged(tmp_path):
    with strict_engine(tmp_path, "dev-gke") as engine:
        # The emulated cluster has no API, and every update would retry the steps that need it.
        engine.env[SKIP_VARIABLE] = "storage-class,application-checks"
        check_stack_settles(engine)
        assert up.check_policies(engine).is_unchanged
