from tests.support.machines.fixtures import bring_up, clone, pytest_runtest_makereport
from tests.support.machines.production import running, stack

__all__ = ["bring_up", "clone", "pytest_runtest_makereport", "running", "stack"]
