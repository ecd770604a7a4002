"""Validation of cloud-init user data, systemd units and containerd configuration."""

import itertools
import re

import pytest

from kube_ha.node.boot import cloud_init
from kube_ha.node.kubernetes import containerd
from kube_ha.node.kubernetes.kubelet import Host
from tests.support.rendering.fixtures import Tool, Validator
from tests.support.rendering.machines import AGENT, MACHINES, UNITS


@pytest.mark.parametrize("kind", MACHINES)
def test_cloud_init_accepts_the_user_data(kind: str, accepted: Validator, tool: Tool) -> None:
    accepted(cloud_init.render(MACHINES[kind], AGENT), tool("cloud-init"), "schema", "--config-file", "{}")


@pytest.mark.parametrize("unit", UNITS)
def test_systemd_accepts_the_unit(unit: str, accepted: Validator, tool: Tool) -> None:
    # systemd also checks that the executables exist, but they are installed only on cluster machines.
    content = re.sub(r"(/opt/kube-ha/bin/[\w-]+|/usr/local/sbin/kube-ha-\w+|/usr/sbin/\w+)", "/bin/true", UNITS[unit])
    accepted(content, tool("systemd-analyze"), "verify", "--man=no", "{}", name=unit)


@pytest.mark.parametrize(("container", "cgroup_v1"), list(itertools.product((True, False), repeat=2)))
def test_containerd_accepts_its_configuration(
    container: bool, cgroup_v1: bool, accepted: Validator, tool: Tool
) -> None:
    host = Host(container=container, cgroup_v1=cgroup_v1, swap=False)
    configuration = containerd.render(host, images=["registry.k8s.io/coredns/coredns:v1.14.6"])
    dump = accepted(configuration, tool("containerd"), "--config", "{}", "config", "dump").stdout
    assert f"restrict_oom_score_adj = {str(container).lower()}" in dump
    assert f"SystemdCgroup = {str(not container and not cgroup_v1).lower()}" in dump
    assert f"sandbox = '{containerd.SANDBOX_IMAGE}'" in dump
    assert "= 'registry.k8s.io/coredns/coredns:v1.14.6'" in dump.partition(".pinned_images]")[2].partition("[")[0]
