"""A booted stack gets a group of workers only where the host has processors left for it."""

import pytest

from tests.emulation.runs.booted import worker_skip_reason
from tests.support.program.stacks import settings_of


@pytest.mark.parametrize(("stack", "processors"), [("dev-aws", 1), ("small-aws", 2), ("prod-aws", 3)])
def test_there_is_room(stack, processors):
    assert worker_skip_reason(settings_of(stack).topology, processors) == ""


def test_what_is_left_out_is_said_with_what_it_takes():
    assert worker_skip_reason(settings_of("prod-aws").topology, 2).endswith(
        "8 machines that takes 3 processors, and this host has 2"
    )
