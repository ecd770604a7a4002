"""The lifecycle of the managed stacks that the group `emulated` omits, with the real Pulumi engine."""

import pytest

from tests.support.emulation.managed_lifecycle import MANAGED, QUICKEST, make_down, run_lifecycle

__all__ = ["make_down"]


@pytest.mark.parametrize("stack", sorted(set(MANAGED) - {QUICKEST}))
def test_a_managed_stack_is_created_changed_destroyed_and_created_again(stack, tmp_path, make_down):
    run_lifecycle(stack, tmp_path, make_down)
