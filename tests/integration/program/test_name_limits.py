"""With the longest accepted stack name, every resource name stays within its cloud's limits."""

import re

import pytest

from kube_ha.settings.stack_name import MAX_LENGTH, check
from tests.support.planes import IN_A_CLOUD, register
from tests.support.program.name_limits import GIVEN, TAKEN
from tests.support.program.stacks import settings_of

AUTOMATIC = 8
"""What Pulumi adds to a name of its own choice: `-1a2b3c4`, on Azure `1a2b3c4d`."""


LONG = "stack-of-the-whole-house"


@pytest.mark.parametrize("stack", IN_A_CLOUD)
def test_the_longest_name_that_is_accepted_is_one_that_the_cloud_takes(stack: str) -> None:
    assert len(LONG) == MAX_LENGTH
    check(LONG, settings_of(stack).cloud)
    of_interest = 0
    for made in register(LONG, settings_of(stack)):
        if made.type in TAKEN:
            longest, taken = TAKEN[made.type]
            assert len(made.name) + AUTOMATIC <= longest, made
            assert re.fullmatch(taken, made.name), made
            of_interest += 1
        if made.type in GIVEN:
            key, longest, taken = GIVEN[made.type]
            assert len(made.inputs[key]) <= longest, made
            assert re.fullmatch(taken, made.inputs[key]), made
    assert of_interest
