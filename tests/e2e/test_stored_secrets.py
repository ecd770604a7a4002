"""The state of a local stack, and the output of the commands in the earlier files, reveal no secret."""

import pytest

from tests.support import leaks


@pytest.mark.timeout(900)
def test_no_secret_is_readable(stack):
    leaks.assert_none(stack)
