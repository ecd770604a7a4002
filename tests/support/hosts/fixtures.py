"""Fixtures for a site with servers. Two cores fit only one running cluster."""

import os
from contextlib import suppress

import pytest

from tests.support.hosts.cluster import HostsCluster
from tests.support.hosts.site import Site
from tests.support.machines import clone as clones

DEBIAN_13 = "trixie"


@pytest.fixture(scope="module")
def site():
    if os.geteuid():
        pytest.skip("boots servers: needs root")
    site = Site()
    try:
        site.open()
        yield site
    finally:
        site.close()


@pytest.fixture(scope="module")
def cluster(site, tmp_path_factory):
    """Return a stack without hosts, in a clone of the repository."""
    clone = tmp_path_factory.mktemp("hosts") / "kube-ha"
    clones.make(clone)
    return HostsCluster(site, clone)


@pytest.fixture(autouse=True)
def logs_on_failure(site, request, tmp_path):
    """Print the end of each server's journal, and save the logs of its pods in the test's folder."""
    failures = request.session.testsfailed
    yield
    for server in site.servers.values() if request.session.testsfailed > failures else ():
        with suppress(Exception):
            print(f"--- {server.name}\n{server.shell('journalctl -u kube-ha-* -o short --no-pager -n 60')}")
            (tmp_path / f"pods-{server.name}.log").write_text(server.shell("tail -n 100 /var/log/pods/*/*/*.log"))


def leave_out_add_ons(cluster):
    """Save processor time for the hosts, which all share this machine."""
    cluster.settings |= {"addOns": {"metricsServer": False, "storage": False}, "networkPolicies": False}


def use_development_scenario(cluster):
    cluster.settings["scenario"] = "development"
    del cluster.settings["loadBalancer"]


def add_three(cluster):
    """Install the control plane hosts a and b with Debian 12, and c with Debian 13."""
    cluster.add("a", "10.210.1.11")
    cluster.add("b", "10.210.1.12")
    cluster.add("c", "10.210.1.13", DEBIAN_13)


def assert_as_found(server, before):
    """Assert that a server has the files, network and processes that it had when `before` was taken."""
    after = server.fingerprint()
    assert {name for name in {*before, *after} if before.get(name, "missing") != after.get(name, "missing")} == set()
