"""The tutorial's path on plain Debian servers behind a bastion. The tests run in order, on one cluster."""

import re

import pytest

from tests.support import leaks
from tests.support.hosts import application
from tests.support.hosts.fixtures import add_three, assert_as_found

pytestmark = pytest.mark.timeout(1800)

FOUND = {}


def test_preview_reports_the_problems_of_all_hosts_and_changes_nothing(cluster):
    add_three(cluster)
    cluster["a"].shell("mkdir /etc/kubernetes; touch /etc/kubernetes/admin.conf")
    cluster["b"].shell("mv /etc/sudoers.d/admin /root/")
    cluster["c"].shell("hostname other")
    before = cluster["a"].fingerprint()
    output = cluster.up(fails=True).output
    assert "a: the host has another Kubernetes or container runtime, or its remains: /etc/kubernetes." in output
    assert "b: the SSH user cannot run sudo without a password" in output
    assert "run `hostnamectl set-hostname c` on it" in output
    assert_as_found(cluster["a"], before)
    cluster["a"].shell("rm -r /etc/kubernetes")
    cluster["b"].shell("mv /root/admin /etc/sudoers.d/")
    cluster["c"].shell("hostname c")


def test_up_gives_a_cluster_that_runs_applications(cluster):
    FOUND.update({name: cluster[name].fingerprint() for name in "abc"})
    print(f"kube-ha up took {cluster.up().seconds:.0f} s")
    assert cluster.nodes() == dict.fromkeys("abc", "Ready")
    assert "node-role.kubernetes.io/control-plane" not in cluster.kubectl("get", "nodes", "-o=jsonpath={..taints}")
    application.deploy(cluster)
    application.assert_connected(cluster)
    assert "stack site: healthy" in cluster.cli("status").output
    assert " 0 failed" in cluster.cli("cis").output
    assert "Z kube-ha status: ready" in cluster.cli("logs", "a").output
    for component in ("etcd", "kube-apiserver", "kubelet"):
        assert re.search(r"^\d{4}-\S+Z \S", cluster.cli("logs", "a", "--component", component).output, re.MULTILINE)


def test_no_secret_is_readable_in_the_state_or_the_output(cluster):
    leaks.assert_none(cluster)


def test_destroy_asks_first_and_leaves_the_hosts_as_found(cluster):
    assert "protect" in cluster.pulumi("destroy", "--yes", fails=True).output
    assert "confirmation requires a terminal" in cluster.cli("down", fails=True).output
    cluster.await_healthy()
    cluster.down()
    for name, before in FOUND.items():
        assert_as_found(cluster[name], before)
