"""A restore resumes after one member, or every member, loses power at any step."""

import pytest

from tests.support.restore.crashes import STEPS, assert_restore_survives_crash
from tests.support.restore.machines import Restorable

pytestmark = pytest.mark.timeout(240)


@pytest.mark.parametrize("step", STEPS)
@pytest.mark.parametrize("names", [{"member-2"}, {"member-1", "member-2", "member-3"}], ids=["one", "all"])
def test_restore_resumes_after_a_crash_at_any_step(
    machines: Restorable, names: set[str], step: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert_restore_survives_crash(machines, names, step, monkeypatch)
