"""Lifecycle test of a GKE stack under the real engine. The group `managed` covers the other managed stacks."""

from tests.support.emulation.managed_lifecycle import QUICKEST, make_down, run_lifecycle

__all__ = ["make_down"]


def test_a_managed_stack_is_created_changed_destroyed_and_created_again(tmp_path, make_down):
    run_lifecycle(QUICKEST, tmp_path, make_down)
