"""Upgrade Kubernetes by a minor version, and go back. `RUNS=5` repeats both."""

import pytest

from kube_ha.local.cloud.rolling import is_outdated
from kube_ha.releases import NEWEST
from tests.support.machines.drilling import RUNS
from tests.support.machines.stack import Stack
from tests.support.machines.upgrading import CLIENT, OLDER, UP_SECONDS, stack, under_load, upgrade_to

__all__ = ["stack"]

pytestmark = pytest.mark.timeout(3600)


def roles_by_age(stack: Stack) -> list[str]:
    return [machine.role for machine in sorted(stack.machines().values(), key=lambda machine: machine.up_since)]


@pytest.mark.parametrize("run", range(RUNS))
def test_plain_pulumi_up_checks_and_upgrades_and_goes_back(stack: Stack, run: int) -> None:
    stack.kubectl("create", "poddisruptionbudget", CLIENT, f"--selector=app={CLIENT}", "--min-available=1")
    stack.pulumi("config", "set", "kube-ha:kubernetesVersion", NEWEST.kubernetes)
    refused = stack.pulumi("up", "--yes", "--skip-preview", fails=True).output
    assert f"PodDisruptionBudget default/{CLIENT} allows no evictions" in refused
    assert not any(is_outdated(machine) for machine in stack.machines().values())
    stack.run("env", "KUBE_HA_UPGRADE_CHECKS=no", "pulumi", "preview", "--stack", stack.name, timeout=300)
    stack.kubectl("delete", "poddisruptionbudget", CLIENT)
    with under_load(stack, f"plain pulumi up to {NEWEST.kubernetes}"):
        output = stack.run("pulumi", "up", "--yes", "--stack", stack.name, timeout=UP_SECONDS).output
        assert "restore test passed" in output
        upgrade_to(stack, NEWEST)
    assert roles_by_age(stack)[-1] == "worker", "a kubelet was newer than an API server"
    stack.verify()

    with under_load(stack, f"to {OLDER.kubernetes}"):
        stack.pulumi("config", "set", "kube-ha:kubernetesVersion", OLDER.kubernetes)
        stack.run("pulumi", "up", "--yes", "--skip-preview", "--stack", stack.name, timeout=UP_SECONDS)
        running = stack.kubectl("get", "nodes", "--output=jsonpath={.items[*].status.nodeInfo.kubeletVersion}")
        assert set(running.split()) == {f"v{OLDER.kubernetes}"}
        upgrade_to(stack, OLDER)
    assert roles_by_age(stack)[-4] == "worker", "a kubelet was newer than an API server"
