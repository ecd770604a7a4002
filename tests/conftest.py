"""Settings, fixtures and reports that all tiers share."""

import dataclasses
import gc
import os
import signal
import sys
import urllib.request
from collections.abc import Generator
from typing import Any, Final

import pytest
from hypothesis import HealthCheck, settings

pytest.register_assert_rewrite("tests.support")

from tests.support.healing import table  # noqa: E402 - after the call above

pytest_plugins = ["pytester", "tests.support.skips"]

# The clouds' SDKs are a million objects that live until the run ends. With Python's defaults, looking for garbage among
# them takes two thirds of the time to build a stack. So collect rarely, and only among new objects.
gc.set_threshold(100_000, 1_000_000)

# To compile them takes longer still, in each of the many processes that tests start: Python keeps what it compiled.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
sys.dont_write_bytecode = False

# A script's background job is started with interrupts ignored, and so would be all that the tests start and interrupt.
signal.signal(signal.SIGINT, signal.default_int_handler)

# Every run draws the same examples, and a busy host fails none. `--hypothesis-profile=default` draws others.
settings.register_profile("seeded", derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("seeded")

WORKERS_PER_CORE: Final = 2
"""Integration tests mostly wait, for etcd's elections and for other processes. Unit tests get one worker per core."""
MOST_WORKERS: Final = 8
"""A worker that has imported the SDKs of all clouds takes half a gigabyte."""

CASE = "case of healing"


@pytest.fixture(scope="session", autouse=True)
def no_login(tmp_path_factory: pytest.TempPathFactory) -> None:
    """No test reaches the backend that its developer is logged in to."""
    os.environ["PULUMI_CREDENTIALS_PATH"] = str(tmp_path_factory.mktemp("login"))


@pytest.fixture(scope="session")
def api_server(tmp_path_factory: pytest.TempPathFactory) -> Generator[Any]:
    """An API server (`tests.api_server.ApiServer`) for tests that do not mind what others have left in its cluster."""
    from tests.support import api_server  # most tests do without

    with api_server.running(tmp_path_factory.mktemp("cluster")) as running:
        yield running


@pytest.fixture(scope="session")
def api(api_server: Any) -> Any:
    """The same; tests of drills have another one by this name."""
    return api_server


@pytest.fixture(scope="session")
def emulator(tmp_path_factory: pytest.TempPathFactory) -> Generator[str]:
    """An emulated AWS in a process of its own; its URL."""
    from tests.emulation.runs import emulation

    with emulation.emulator(tmp_path_factory.mktemp("emulator") / "log") as url:
        yield url


@pytest.fixture(scope="module")
def emulated(emulator: str) -> str:
    """The same, as it was when it started: what other files left is gone, and this one may be run in parts."""
    plain = {"Content-Type": "text/plain"}
    asked = urllib.request.Request(f"{emulator}/moto-api/reset", b"", plain, method="POST")  # noqa: S310 - ours
    urllib.request.urlopen(asked).close()  # noqa: S310 - as above
    return emulator


def pytest_sessionfinish() -> None:
    """Exempt the SDKs' objects from pytest's final garbage collections, which would take several seconds."""
    gc.freeze()


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_auto_num_workers(config: pytest.Config) -> int:
    """Return the number of workers for `--numprocesses auto`."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    only_unit = all("tests/unit" in argument for argument in config.args)
    return min(MOST_WORKERS, cores if only_unit else WORKERS_PER_CORE * cores)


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
