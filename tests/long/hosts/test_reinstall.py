"""A dead host returns with an empty disk, and `up` makes it a member again. The tests run in order, on one cluster."""

import pytest

from tests.support import leaks
from tests.support.hosts import application, clients
from tests.support.hosts.fixtures import add_three, assert_as_found

pytestmark = pytest.mark.timeout(1800)

FOUND = {}


def test_up(cluster):
    add_three(cluster)
    FOUND.update({name: cluster[name].fingerprint() for name in "abc"})
    cluster.up()
    application.deploy(cluster)


def test_the_first_host_dies_and_is_reinstalled(cluster):
    before = cluster.etcd_members("b")
    with clients.writing(cluster):
        cluster["a"].cut_power()
    assert len(cluster.address_holders()) == 1
    assert "Start the host, or replace it" in cluster.cli("status", fails=True).output
    cluster.cli("support-bundle")
    files = leaks.read_bundle(cluster, cluster.clone / "support-bundle.zip")
    assert "cannot read the logs of a" in files["problems.txt"]
    assert sum(name.endswith("/etcd.log") and bool(text) for name, text in files.items()) == 2
    cluster["a"].install()
    FOUND["a"] = cluster["a"].fingerprint()
    untouched = cluster.agent("b")["incarnation"]
    cluster.up()
    after = cluster.etcd_members("b")
    assert after.pop("a") != before.pop("a")
    assert after == before
    assert cluster.agent("b")["incarnation"] == untouched
    application.assert_connected(cluster)


def test_no_secret_was_printed_and_the_hosts_are_left_as_found(cluster):
    leaks.assert_none(cluster)
    cluster.down()
    for name, before in FOUND.items():
        assert_as_found(cluster[name], before)
