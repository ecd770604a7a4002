"""With the longest accepted stack name, every resource name stays within its cloud's limits."""

import re

import pytest

from kube_ha.settings.stack_name import MAX_LENGTH, check
from tests.support.planes import IN_A_CLOUD, register
from tests.support.program.name_limits import GIVEN, TAKEN
from tests.support.program.stacks import settings_of

AUTOMATIC = 8
"""Length of Pulumi's auto-naming suffix: `-1a2b3c4`, or `1a2b3c4d` on Azure."""


LONG = "stack-of-the-whole-house"


@pytest.mark.parametrize("stack", IN_A_CLOUD)
def test_longest_stack_name_fits_the_resource_name_limits(stack: str) -> None:
    assert len(LONG) == MAX_LENGTH
    check(LONG, settings_of(stack).cloud)
    checked = 0
    for resource in register(LONG, settings_of(stack)):
        if resource.type in TAKEN:
            longest, pattern = TAKEN[resource.type]
            assert len(resource.name) + AUTOMATIC <= longest, resource
            assert re.fullmatch(pattern, resource.name), resource
            checked += 1
        if resource.type in GIVEN:
            key, longest, pattern = GIVEN[resource.type]
            assert len(resource.inputs[key]) <= longest, resource
            assert re.fullmatch(pattern, resource.inputs[key]), resource
    assert checked
