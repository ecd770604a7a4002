"""`make monitor` as anybody types it: every panel has data, and no alert speaks of a stack that is well."""

import json
import os
import signal
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack
from statistics import median
from typing import Any

import pytest

from kube_ha.cli.monitor import PORT
from kube_ha.drills import raised
from kube_ha.monitoring.alerts import INFO, NOTICE
from kube_ha.monitoring.dashboards import dashboards
from kube_ha.node.boot.machine import Proxy
from tests.machines import lasting_faults
from tests.machines.drilling import RUNS
from tests.machines.stack import Stack, eventually
from tests.program.stacks import settings_of

pytestmark = [pytest.mark.machines, pytest.mark.timeout(1200)]

START_SECONDS = 600
"""The first time its programs are built."""
DATA_SECONDS = 240
"""A panel that looks back for five minutes has something after some scrapes."""


@pytest.fixture
def monitored(stack: Stack) -> Iterator[Stack]:
    process = stack.start("make", "--no-print-directory", "monitor", f"STACK={stack.name}")
    try:
        eventually(lambda: ask("query", query="up") != [], process.poll, START_SECONDS)
        yield stack
    finally:
        os.killpg(process.pid, signal.SIGINT)
        said, _ = process.communicate(timeout=60)
    assert "closed" in said, said


def ask(what: str, **parameters: str) -> Any:
    """What Prometheus' API answers."""
    url = f"http://127.0.0.1:{PORT}/api/v1/{what}?{urllib.parse.urlencode(parameters)}"
    with urllib.request.urlopen(url, timeout=10) as answer:
        return json.loads(answer.read())["data"]["result" if what == "query" else what]


def test_every_panel_has_data_and_nothing_is_wrong(monitored: Stack) -> None:
    pages = dashboards(settings_of("local").topology, balancers=Proxy.HAPROXY)
    queries = {
        (page.name, panel.title, legend): query
        for page in pages
        for panel in page.panels
        for legend, query in panel.queries.items()
    }

    def empty() -> list[tuple[str, str, str]]:
        return [where for where, query in queries.items() if not ask("query", query=query)]

    eventually(lambda: not empty(), empty, DATA_SECONDS)
    assert [target["labels"] for target in ask("query", query="up == 0")] == []
    waking = [alert for alert in ask("alerts") if alert["labels"]["severity"] != INFO]
    assert [alert["labels"] for alert in waking if alert["state"] == "firing"] == []


@pytest.mark.campaign
def test_what_users_break_is_named_by_an_alert_within_fifteen_seconds(monitored: Stack) -> None:
    def noticed() -> set[str]:
        return {one["labels"]["subject"] for one in ask("alerts") if one["name"] == NOTICE.name}

    faults = {
        "aggregated-apis": lasting_faults.dead_api,
        "dns": lasting_faults.no_dns,
        "leaders": lasting_faults.webhook_without_server,
    }
    seconds: dict[str, list[float]] = {subject: [] for subject in faults}
    for subject, fault in [*faults.items()] * RUNS:
        eventually(lambda: not noticed(), noticed, 180)
        with fault(monitored):
            begun = time.monotonic()
            eventually(lambda subject=subject: subject in noticed(), monitored.missing, 90)
            seconds[subject].append(round(time.monotonic() - begun, 1))
    print(seconds)
    assert max(map(median, seconds.values())) < 15


@pytest.mark.campaign
@pytest.mark.timeout(3600)
def test_alerts_of_what_lasts_fire_in_their_faults(monitored: Stack) -> None:
    """All at once and in real time, as the last one takes 35 minutes. Outages have drills: `quorum-lost`,
    `apiservers-paused`."""
    begun, seconds = {}, {}

    def all_fired() -> bool:
        for name in (raised.firing(monitored.name) & begun.keys()) - seconds.keys():
            seconds[name] = time.monotonic() - begun[name]
            print(f"{name} after {seconds[name]:.0f} s", flush=True)
        return seconds.keys() == begun.keys()

    with ExitStack() as faults:
        for names, fault in lasting_faults.FAULTS.items():
            assert not raised.firing(monitored.name) & set(names)
            faults.enter_context(fault(monitored))
            begun |= dict.fromkeys(names, time.monotonic())
            all_fired()
        eventually(all_fired, lambda: (begun.keys() - seconds.keys(), monitored.missing()), 2300)
        # That of three days waits for an hour.
        assert {"1h", "6h", "1d"} <= {one["labels"].get("window") for one in ask("alerts") if one["state"] == "firing"}
