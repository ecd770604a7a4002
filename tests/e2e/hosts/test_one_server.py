"""A cluster on one plain Debian server behind a bastion. The long group `hosts` uses three servers."""

import pytest

from tests.support import leaks
from tests.support.hosts import application
from tests.support.hosts.fixtures import assert_as_found, use_development_scenario

pytestmark = pytest.mark.timeout(1800)


def test_a_server_runs_applications_and_is_left_as_found(cluster):
    use_development_scenario(cluster)
    server = cluster.add("a", "10.210.1.11")
    before = server.fingerprint()

    cluster.up()
    application.deploy(cluster)
    application.assert_connected(cluster)
    assert "stack site: healthy" in cluster.cli("status").output
    leaks.assert_none(cluster)

    cluster.down()
    assert_as_found(server, before)
