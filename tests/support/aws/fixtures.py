"""Fixtures for AWS tests: validators of rendered files, and an emulated AWS."""

import pytest

from tests.emulation.providers.aws.connection import Aws
from tests.support.rendering.fixtures import accepted, tool

__all__ = ["accepted", "tool"]


@pytest.fixture(scope="session")
def aws() -> Aws:
    """Return an emulated AWS for the whole session. Tests must use unique resource names."""
    from tests.emulation.providers.aws import emulator  # slow: imports all of moto

    return Aws(emulator.start(), "eu-west-1")
