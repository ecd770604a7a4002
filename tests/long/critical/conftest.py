"""The critical stack, up for all tests of this folder; each leaves it whole."""

from collections.abc import Iterator

import pytest

from tests.support.machines import clone
from tests.support.machines.fixtures import BringUp
from tests.support.machines.production import stack
from tests.support.machines.stack import Stack

__all__ = ["stack"]


@pytest.fixture(scope="package")
def running(bring_up: BringUp) -> Iterator[Stack]:
    """The stack."""
    with bring_up(clone.CRITICAL) as stack:
        yield stack
