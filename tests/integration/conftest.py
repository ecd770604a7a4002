"""The order in which the workers take the files of this tier, and the settings of the programs that they start."""

import os
from collections import Counter
from pathlib import Path

import pytest

SLOWEST = [
    Path(__file__).parent / name
    for name in (
        "official/test_official.py",
        "cli/acceptance/test_command.py",
        "program/test_examples.py",
    )
]
"""Files with few tests that take a minute or so. If they started last, one worker would run them while others idle."""


@pytest.fixture(scope="session", autouse=True)
def rare_garbage_collection_in_go():
    """Save processor time in the many short runs of pulumi, kubectl, etcd and the API server."""
    os.environ.update(GOGC="400", GOMEMLIMIT="1GiB")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    """Start with the slowest files. Order the others as pytest-xdist would: those with the most tests come first."""
    if hasattr(config, "workerinput"):
        counts = Counter(item.path for item in items)
        items.sort(key=lambda item: (item.path not in SLOWEST, -counts[item.path], item.path))
