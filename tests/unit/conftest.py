"""Unit tests run on any workstation: they find no tools in the cache, and may not start a process."""

import gc
import re
import subprocess

import pytest
from xdist.scheduler import LoadScopeScheduling

CLOUD = re.compile(r"\b(?:(?P<eks>eks|aws/managed)|(?P<aws>aws)|(?P<azure>aks|azure)|(?P<gcp>gke|gcp))\b")


@pytest.fixture(scope="package", autouse=True)
def empty_cache(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.mktemp("cache")))
        yield


@pytest.fixture(scope="package", autouse=True)
def rare_garbage_collection():
    """Collect even less often than the other tiers, whose in-process servers must not pause for long."""
    thresholds = gc.get_threshold()
    gc.set_threshold(1_000_000)
    yield
    gc.set_threshold(*thresholds)


@pytest.fixture(scope="package", autouse=True)
def no_processes():
    def refuse(self, command, *arguments, **options):
        self._child_created = False
        pytest.fail(f"a unit test started {command}: move the test to tests/integration")

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(subprocess.Popen, "__init__", refuse)
        yield


class ByCloud(LoadScopeScheduling):
    """Runs a cloud's tests in one worker, so that its SDK is imported once and its stacks are built once."""

    def _split_scope(self, nodeid):
        cloud = CLOUD.search(nodeid)
        return cloud.lastgroup if cloud else super()._split_scope(nodeid)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config, log):
    return ByCloud(config, log)
