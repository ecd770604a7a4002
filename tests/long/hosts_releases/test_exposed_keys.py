"""One server is updated from 0.4.0, the last release that exposed keys."""

import pytest

from tests.support import releases
from tests.support.hosts.exposed_keys import assert_rotation_ends_exposure
from tests.support.hosts.fixtures import use_development_scenario

COMMIT = releases.COMMITS["0.4.0"]


@pytest.mark.timeout(2400)
def test_the_update_and_a_rotation_keep_the_secrets_and_the_recovery_keys(cluster):
    def update():
        releases.check_out(cluster.clone)
        cluster.up()

    use_development_scenario(cluster)
    cluster.add("a", "10.210.1.11")
    cluster.settings |= {"addOns": {"metricsServer": False}, "networkPolicies": False}
    with releases.own_cache():
        releases.check_out(cluster.clone, COMMIT)
        cluster.up()
        releases.create_data(cluster)
        assert_rotation_ends_exposure(cluster, update, COMMIT)
