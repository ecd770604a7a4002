import pytest

from tests.support.machines.clone import PRODUCTION
from tests.support.machines.fixtures import bring_up, clone, pytest_runtest_makereport
from tests.support.machines.production import stack

__all__ = ["bring_up", "clone", "pytest_runtest_makereport", "stack"]


@pytest.fixture(scope="package")
def running(bring_up):
    """Yield the shared stack. The last file, test_verify.py, checks that applications still work."""
    with bring_up(PRODUCTION) as created:
        yield created
