"""Tests that a booted stack gets a worker group only if the host has enough CPUs."""

import pytest

from tests.emulation.runs.booted import worker_skip_reason
from tests.support.program.stacks import settings_of


@pytest.mark.parametrize(("stack", "processors"), [("dev-aws", 1), ("small-aws", 2), ("prod-aws", 3)])
def test_workers_are_not_skipped_with_enough_cpus(stack, processors):
    assert worker_skip_reason(settings_of(stack).topology, processors) == ""


def test_skip_reason_states_the_required_cpus():
    assert worker_skip_reason(settings_of("prod-aws").topology, 2).endswith(
        "8 control plane machines this needs 3 CPUs, and this host has 2"
    )
