"""Fixtures for the stacks of a clone, on a separate local cloud. Two cores fit only one running stack."""

import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Generator, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from pathlib import Path

import pytest

from tests.support.machines import clone as clones
from tests.support.machines import diagnostics, leftovers
from tests.support.machines.clone import StackDeclaration
from tests.support.machines.stack import Stack

ROOT = Path("/var/lib/kube-ha/acceptance")
"""State directory of the local cloud. Like a user's, it should be on the same file system as the toolchain cache."""

BringUp = Callable[[StackDeclaration], AbstractContextManager[Stack]]

CLONE = pytest.StashKey[Path]()
"""Path of the clone while the clone exists."""


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Attach the machine diagnostics to the report of a failed test."""
    report = yield
    if report.failed and (clone := item.config.stash.get(CLONE, None)) is not None:
        # The test's timeout may expire here, but the test has already failed.
        with suppress(Exception, pytest.fail.Exception):
            report.sections.append(("machines", diagnostics.collect(clone)))
    return report


@pytest.fixture(scope="session")
def clone(pytestconfig: pytest.Config) -> Iterator[Path]:
    """Yield the clone. Its local cloud is empty before and after the session."""
    if os.geteuid():
        pytest.skip("boots machines: needs root")
    os.environ["KUBE_HA_LOCAL_ROOT"] = str(ROOT)
    with tempfile.TemporaryDirectory(prefix="kha-clone-") as folder:
        # The clone of a killed run still owns its stacks, which prevents their removal.
        for old_clone in Path(folder).parent.glob("kha-clone-*"):
            if old_clone != Path(folder):
                shutil.rmtree(old_clone, ignore_errors=True)
        path = Path(folder) / "kube-ha"
        clones.make(path)
        _purge()
        pytestconfig.stash[CLONE] = path
        try:
            yield path
        finally:
            del pytestconfig.stash[CLONE]
            # As long as the clone exists, it owns the stacks that `down` could not destroy.
            shutil.rmtree(path)
            _purge()
            del os.environ["KUBE_HA_LOCAL_ROOT"]


def _purge() -> None:
    """Remove the stacks that a killed run left behind."""
    for declared in clones.ALL:
        purge = [sys.executable, "-m", "kube_ha.local.provider", "purge", "--stack", declared.name]
        subprocess.run(purge, cwd=clones.REPOSITORY, capture_output=True, check=False)


@contextmanager
def destroyed_afterwards(stack: Stack) -> Iterator[Stack]:
    """Destroy the stack even if a fixture fails, or its machines would slow down all later tests."""
    try:
        yield stack
    except Exception as error:
        # pytest reports a failed fixture only after the machines and their logs are gone.
        error.add_note(diagnostics.collect(stack.clone))
        raise
    finally:
        stack.down()


@pytest.fixture(scope="session")
def bring_up(clone: Path) -> BringUp:
    """Return a context manager that runs `make up`, then `make down`, and asserts that nothing is left on the host."""

    @contextmanager
    def brought_up(declared: StackDeclaration) -> Iterator[Stack]:
        with destroyed_afterwards(Stack(declared, clone)) as stack:
            stack.up()
            yield stack
        assert leftovers.find_after_wait(stack, ROOT) == []

    return brought_up
