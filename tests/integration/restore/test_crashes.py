"""A member that loses power at any step of a restore goes on with it, and so does the cluster when all of them do."""

import pytest

from tests.support.restore.crashes import survives
from tests.support.restore.machines import Restorable

pytestmark = pytest.mark.timeout(240)


def test_a_member_that_crashes_between_its_old_data_and_its_new_goes_on(
    machines: Restorable, monkeypatch: pytest.MonkeyPatch
) -> None:
    survives(machines, {"member-2"}, "old set aside", monkeypatch)
