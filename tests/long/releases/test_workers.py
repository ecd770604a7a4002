"""A cluster of 0.4.0 with a worker moves to programs that update in place, and goes back."""

import pytest

from tests.support import releases
from tests.support.machines import clone as clones
from tests.support.machines import own_code

pytestmark = pytest.mark.timeout(3600)

LAST_WITH_CODE_IN_USER_DATA = releases.COMMITS["0.4.0"]


def test_only_the_first_update_replaces_the_machines(clone):
    with releases.running(clone, clones.WORKERS, LAST_WITH_CODE_IN_USER_DATA) as stack:
        token, old = releases.create_data(stack), stack.incarnations()
        releases.check_out(stack.clone)
        stack.up()
        releases.assert_data(stack, token)
        new = stack.incarnations()
        assert all(new[name] > old[name] for name in old)
        stack.pulumi("preview", "--expect-no-changes")

        own_code.change(stack.clone)
        stack.up()
        assert stack.incarnations() == new
        assert all("starting the program" in stack.console(name) for name in new)

        releases.check_out(stack.clone, LAST_WITH_CODE_IN_USER_DATA)
        stack.up()
        releases.assert_data(stack, token)
        stack.verify()
