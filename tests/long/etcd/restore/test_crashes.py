"""A member that loses power at any step of a restore goes on with it, and so does the cluster when all of them do."""

import pytest

from tests.support.restore.crashes import STEPS, survives
from tests.support.restore.machines import Restorable

pytestmark = pytest.mark.timeout(240)


@pytest.mark.parametrize("step", STEPS)
@pytest.mark.parametrize("names", [{"member-2"}, {"member-1", "member-2", "member-3"}], ids=["one", "all"])
def test_members_that_crash_at_any_step_go_on(
    machines: Restorable, names: set[str], step: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    survives(machines, names, step, monkeypatch)
