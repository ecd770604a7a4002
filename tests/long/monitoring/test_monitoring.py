"""`make monitor` as anybody types it: every panel has data, and no alert speaks of a stack that is well."""

import time

import pytest

from kube_ha.monitoring.alerts import INFO, NOTICE
from kube_ha.monitoring.dashboards import dashboards
from kube_ha.node.boot.machine import Proxy
from tests.support.machines import lasting_faults
from tests.support.machines.drilling import RUNS
from tests.support.machines.monitoring import ask, monitored
from tests.support.machines.stack import Stack, eventually
from tests.support.program.stacks import settings_of

__all__ = ["monitored"]

pytestmark = pytest.mark.timeout(1200)
DATA_SECONDS = 240
"""A panel that looks back for five minutes has something after some scrapes."""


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


def test_a_problem_in_the_cluster_is_named_by_an_alert(monitored: Stack) -> None:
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
