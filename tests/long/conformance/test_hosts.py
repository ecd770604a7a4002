"""Kubernetes' conformance tests of networking and storage, on three of your own servers in two subnets."""

import pytest

from tests.support.conformance.suite import mirror_setting
from tests.support.hosts.fixtures import DEBIAN_13, cluster, logs_on_failure, site, use_development_scenario
from tests.support.hosts.site import BASTION, PREFIX

__all__ = ["cluster", "logs_on_failure", "site"]

pytestmark = pytest.mark.timeout(5400)


def test_the_network_and_storage_tests_pass(suite, cluster):
    cluster.add("a", "10.210.1.11")
    cluster.add("v", "10.210.1.21", role="worker")
    cluster.add("w", "10.210.2.21", DEBIAN_13, role="worker")
    use_development_scenario(cluster)
    cluster.settings["registries"] = mirror_setting(BASTION)
    cluster.up()
    with suite.mirror(PREFIX, BASTION):
        suite.assert_passes(cluster.kubeconfig, "sig-network || sig-storage", namespace=PREFIX)
