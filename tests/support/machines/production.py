"""The production stack that all tests in a directory share. Each test leaves the stack healthy."""

from collections.abc import Iterator

import pytest

from tests.support.machines import clone
from tests.support.machines.fixtures import BringUp
from tests.support.machines.stack import Stack


@pytest.fixture(scope="package")
def running(bring_up: BringUp) -> Iterator[Stack]:
    """Yield the stack, and assert that applications still work after the last test."""
    with bring_up(clone.PRODUCTION) as stack:
        yield stack
        stack.verify()


@pytest.fixture
def stack(running: Stack) -> Iterator[Stack]:
    """Yield the stack. Wait for full redundancy before and after the test."""
    running.wait_for_redundancy()
    yield running
    running.injector.heal()
    running.wait_for_redundancy()
