"""`dev-aws` with a booted worker, the policy pack and only `pulumi` commands."""

import pytest

from tests.support.emulation.plain_pulumi import run_case

pytestmark = pytest.mark.timeout(3600)


def test_images_that_break_workers_fail_the_update_and_cost_no_worker(tmp_path):
    steps = run_case("dev-aws", "workers", tmp_path)
    assert steps == [
        ("create", True),
        ("broken logs", False),
        ("no join", False),
        ("revert", True),
        ("unprotect", True),
        ("destroy", True),
    ]


def test_cluster_that_never_started_an_agent_is_repaired_by_a_revert(tmp_path):
    assert run_case("dev-aws", "dead-creation", tmp_path) == [("Ctrl-C", False), ("revert", True)]
