"""Tests that HAProxy emulates AWS target health checks."""

from tests.emulation.runs.region.balancer import health_check_options, parse_server_states

TABLE = """1
# be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state srv_uweight
3 targets 1 i-1 10.77.17.1 2 0 1
3 targets 2 i-2 10.77.33.1 0 0 1
"""


def test_haproxy_server_state_maps_to_target_health() -> None:
    assert parse_server_states(TABLE.splitlines()) == {"i-1": "healthy", "i-2": "unhealthy"}


def test_without_servers_there_are_no_targets() -> None:
    assert parse_server_states(TABLE.splitlines()[:2]) == {}
    assert parse_server_states([]) == {}


def test_health_check_uses_the_target_groups_interval_and_thresholds() -> None:
    group = {
        "HealthCheckProtocol": "HTTPS",
        "HealthCheckIntervalSeconds": 5,
        "HealthyThresholdCount": 3,
        "UnhealthyThresholdCount": 2,
    }
    expected = "check check-ssl verify none inter 5s rise 3 fall 2 on-marked-down shutdown-sessions"
    assert health_check_options(group) == expected
