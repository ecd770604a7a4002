"""Lifecycle test of a GKE stack under the real engine. The long group `managed` covers the other managed stacks."""

from tests.support.rehearsal.managed_life import QUICKEST, live, make_down

__all__ = ["make_down"]


def test_a_managed_stack_is_created_changed_destroyed_and_created_again(tmp_path, make_down):
    live(QUICKEST, tmp_path, make_down)
