"""When machines do not become ready, a host without processors left is named as the cause, and only then."""

from kube_ha.local.provider import progress
from kube_ha.local.provider.processors import Ticks

BEFORE = "cpu  100 10 50 800 40 0 0 0 7 7\ncpu0 1 1 1 1 1 1 1 1 1 1\n"
AFTER = "cpu  150 10 90 808 42 0 0 0 9 9\ncpu0 1 1 1 1 1 1 1 1 1 1\n"


def test_waiting_for_a_disk_takes_no_processor() -> None:
    assert Ticks.read(AFTER).usage_since(Ticks.read(BEFORE)) == 0.9
    assert Ticks.read(BEFORE).usage_since(Ticks.read(BEFORE)) == 0


def test_a_host_without_processors_left_is_named_as_the_cause() -> None:
    def why(taken: float) -> str:
        return progress.timeout_message("ready", 600, {"member-1": "etcd: no leader"}, {}, taken)

    assert "97% of this host's processors were taken" in why(0.97)
    assert "processors" not in why(0.6)
