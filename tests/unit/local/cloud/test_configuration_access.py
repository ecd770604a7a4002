"""Tests of each role's access to the cluster configuration in a local stack's bucket."""

import pytest

from kube_ha.local.cloud.bucket_access import is_allowed
from kube_ha.node import configuration, program
from kube_ha.node.kubernetes import host_configuration

AGENTS = {"master", "member"}
PROGRESS = configuration.progress_key("uid", "1-abc")


@pytest.mark.parametrize(
    ("key", "readers", "writers"),
    [
        (configuration.DESIRED, AGENTS, set()),
        (configuration.WORKING, AGENTS, set()),
        (host_configuration.DESIRED, {*AGENTS, "worker"}, set()),
        (host_configuration.WORKING, {*AGENTS, "worker"}, set()),
        (PROGRESS, {*AGENTS, "balancer"}, {*AGENTS, "balancer"}),
        (configuration.PROGRAM, {*AGENTS, "balancer"}, set()),
        (program.AGENT_INDEX, {*AGENTS, "balancer"}, set()),
        (program.WORKER_INDEX, {*AGENTS, "balancer", "worker"}, set()),
        (program.key_of("0" * 64), {*AGENTS, "balancer", "worker"}, set()),
        ("agent/0a.tar", {*AGENTS, "balancer"}, set()),
        ("clusters/uid/snapshots/one.db", AGENTS, AGENTS),
    ],
)
def test_access_of_each_role(key, readers, writers):
    for action, expected in {"read": readers, "list": AGENTS, "write": writers, "delete": writers & AGENTS}.items():
        assert {role for role in (*AGENTS, "balancer", "worker") if is_allowed(role, "a", action, key)} == expected
