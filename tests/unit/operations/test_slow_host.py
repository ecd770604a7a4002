"""The application checks on a slow host wait as long as the user asks, and name the load when they fail."""

from itertools import cycle
from unittest.mock import Mock

import pytest

from kube_ha.local.linux.processors import Ticks
from kube_ha.node.kubernetes.api.errors import ApiError
from kube_ha.node.verify import results
from kube_ha.node.verify.results import Check, Outcome, Result
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.checks import applications
from tests.support.operations import fake_cluster


def check(monkeypatch, stack, *, start_seconds, idle_ticks=0, error=None):
    """Run the checks on a cluster whose pods need `start_seconds`, while the host is idle for some of 100 ticks."""

    def verification(kubectl, target, progress):
        has_started = target.patience_seconds >= start_seconds
        result = Result(Check.PODS, "a", Outcome.PASSED) if has_started else results.failed(Check.PODS, "a", "no pod")
        return Mock(node_count=1, run=Mock(return_value=[result], side_effect=error), await_disk=list)

    monkeypatch.setattr(applications, "Verification", verification)
    monkeypatch.setattr(Ticks, "now", cycle([Ticks(1000, 900), Ticks(1100, 900 + idle_ticks)]).__next__)
    return applications.require_working(fake_cluster(stack, api=Mock()))


@pytest.mark.parametrize(
    ("stack", "idle_ticks", "names_load"), [("local", 2, True), ("local", 40, False), ("dev-aws", 2, False)]
)
def test_a_failure_names_the_load_only_if_the_machines_share_it(monkeypatch, stack, idle_ticks, names_load):
    with pytest.raises(RefusedError, match="no pod") as failure:
        check(monkeypatch, stack, start_seconds=100, idle_ticks=idle_ticks)
    assert ("CPU usage was 98%" in str(failure.value)) == names_load
    assert ("KUBE_HA_TIMEOUT_FACTOR" in str(failure.value)) == names_load


def test_an_api_that_does_not_answer_names_the_load_too(monkeypatch):
    with pytest.raises(RefusedError, match=r"(?s)cannot test the cluster: timeout.*CPU usage was 100%") as failure:
        check(monkeypatch, "local", start_seconds=0, error=ApiError("timeout"))
    assert "KUBE_HA_TIMEOUT_FACTOR" not in str(failure.value)


def test_the_timeout_factor_gives_slow_pods_time_to_start(monkeypatch):
    monkeypatch.setenv("KUBE_HA_TIMEOUT_FACTOR", "3")
    conclusion = check(monkeypatch, "local", start_seconds=100)
    assert conclusion.startswith("applications work")
    assert "CPU" not in conclusion


def test_an_invalid_timeout_factor_is_refused(monkeypatch):
    monkeypatch.setenv("KUBE_HA_TIMEOUT_FACTOR", "slow")
    with pytest.raises(RefusedError, match="KUBE_HA_TIMEOUT_FACTOR=slow is invalid"):
        check(monkeypatch, "local", start_seconds=0)
