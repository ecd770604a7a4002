from tests.support.machines.fixtures import bring_up, clone, pytest_runtest_makereport

__all__ = ["bring_up", "clone", "pytest_runtest_makereport"]
