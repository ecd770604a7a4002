"""The production stack, up for all tests of this folder; each leaves it whole."""

from collections.abc import Iterator

import pytest

from tests.support.machines import clone
from tests.support.machines.fixtures import BringUp
from tests.support.machines.stack import Stack


@pytest.fixture(scope="package")
def running(bring_up: BringUp) -> Iterator[Stack]:
    """The stack."""
    with bring_up(clone.PRODUCTION) as stack:
        yield stack


@pytest.fixture
def stack(running: Stack) -> Iterator[Stack]:
    """The stack, whole before the test and after it."""
    running.wait_for_redundancy()
    yield running
    running.injector.heal()
    running.wait_for_redundancy()
