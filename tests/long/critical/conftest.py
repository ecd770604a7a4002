"""The critical stack that all tests in this directory share. Each test leaves the stack healthy."""

from collections.abc import Iterator

import pytest

from tests.support.machines import clone
from tests.support.machines.fixtures import BringUp
from tests.support.machines.production import stack
from tests.support.machines.stack import Stack

__all__ = ["stack"]


@pytest.fixture(scope="package")
def running(bring_up: BringUp) -> Iterator[Stack]:
    with bring_up(clone.CRITICAL) as stack:
        yield stack
        stack.verify()
