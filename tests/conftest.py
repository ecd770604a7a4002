"""How a run goes about it, and what it says at its end."""

import dataclasses
import gc
import os
import signal
import sys
import time
import urllib.request
from collections.abc import Generator
from typing import Any, Final

import pytest
from hypothesis import HealthCheck, settings

from tests.healing import table

# The SDKs of the clouds are a million objects that stay as long as the run: collecting among them after every 700 new
# ones, as Python does by itself, takes two thirds of the time in which a stack is built.
gc.set_threshold(100_000, 50, 100)

# To compile them takes longer still, in each of the many processes that tests start: Python keeps what it compiled.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
sys.dont_write_bytecode = False

# A script's background job is started with interrupts ignored, and so would be all that the tests start and interrupt.
signal.signal(signal.SIGINT, signal.default_int_handler)

# Every run draws the same examples, and a busy host fails none. `--hypothesis-profile=default` draws others.
settings.register_profile("seeded", derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("seeded")

WORKERS_PER_CORE: Final = 2
"""Half of the tests wait, for etcd's elections and for other processes."""
MOST_WORKERS: Final = 8
"""One that has read the SDKs of all clouds takes half a gigabyte."""

UNTIL: Final = "KUBE_HA_TESTS_UNTIL"
"""Unix time after which no test begins. On a host a fifth as fast as usual not all of them fit into CI's time, and a
run that is not over then says nothing at all."""

CASE = "case of healing"


@pytest.fixture(scope="session", autouse=True)
def no_login(tmp_path_factory: pytest.TempPathFactory) -> None:
    """No test reaches the backend that its developer is logged in to."""
    os.environ["PULUMI_CREDENTIALS_PATH"] = str(tmp_path_factory.mktemp("login"))


@pytest.fixture(scope="session")
def api_server(tmp_path_factory: pytest.TempPathFactory) -> Generator[Any]:
    """An API server (`tests.api_server.ApiServer`) for tests that do not mind what others have left in its cluster."""
    from tests import api_server  # most tests do without

    with api_server.running(tmp_path_factory.mktemp("cluster")) as running:
        yield running


@pytest.fixture(scope="session")
def api(api_server: Any) -> Any:
    """The same; tests of drills have another one by this name."""
    return api_server


@pytest.fixture(scope="session")
def emulator(tmp_path_factory: pytest.TempPathFactory) -> Generator[str]:
    """An emulated AWS in a process of its own; its URL."""
    from kube_ha.offline.rehearsal import emulation

    with emulation.emulator(tmp_path_factory.mktemp("emulator") / "log") as url:
        yield url


@pytest.fixture(scope="module")
def emulated(emulator: str) -> str:
    """The same, as it was when it started: what other files left is gone, and this one may be run in parts."""
    plain = {"Content-Type": "text/plain"}
    asked = urllib.request.Request(f"{emulator}/moto-api/reset", b"", plain, method="POST")  # noqa: S310 - ours
    urllib.request.urlopen(asked).close()  # noqa: S310 - as above
    return emulator


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup() -> None:
    if time.time() > float(os.environ.get(UNTIL, "inf")):
        pytest.skip("the time for tests is over: this host is too slow for all of them")


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_auto_num_workers() -> int:
    """What `--numprocesses auto` is."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return min(MOST_WORKERS, WORKERS_PER_CORE * cores)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """A test's cases go with its report, from whichever process it ran in."""
    report = yield
    report.user_properties += [(CASE, dataclasses.asdict(row)) for row in table.TABLE]
    table.TABLE.clear()
    return report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """The cases of etcd's healing and restores."""
    reports: list[Any] = [one for outcome in ("passed", "failed") for one in terminalreporter.stats.get(outcome, ())]
    rows = [table.Row(**row) for one in reports for name, row in one.user_properties if name == CASE]
    if rows:
        terminalreporter.section("healing")
        for line in table.lines(rows):
            terminalreporter.line(line)
