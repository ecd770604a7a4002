"""Kubernetes goes up by a minor version and back. `RUNS=5` repeats the first test."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from kube_ha.local.provider.rolling import is_outdated
from kube_ha.releases import NEWEST
from tests.support.machines.drilling import RUNS
from tests.support.machines.stack import Stack
from tests.support.machines.upgrading import (
    CLIENT,
    OLDER,
    UP_SECONDS,
    control_plane_is_new,
    found,
    go,
    of,
    running,
    stack,
    under_load,
)

__all__ = ["stack"]

pytestmark = pytest.mark.timeout(3600)


@pytest.mark.parametrize("run", range(RUNS))
def test_a_minor_version_back_and_up(stack: Stack, run: int) -> None:
    for release in (OLDER, NEWEST) if running(stack) == of(NEWEST) else (NEWEST, OLDER):
        with under_load(stack, f"to {release.kubernetes}"), ThreadPoolExecutor() as pool:
            upgrade = pool.submit(go, stack, release)
            found(stack, "master", lambda one, upgrade=upgrade: upgrade.done() or one.phase == "leaving")
            begun = time.monotonic()
            found(stack, "master", lambda _, upgrade=upgrade: upgrade.done() or control_plane_is_new(stack))
            print(f"control plane nodes, from the first that leaves: {time.monotonic() - begun:.0f} s")
            upgrade.result()
        by_age = [one.role for one in sorted(stack.machines().values(), key=lambda one: one.up_since)]
        assert by_age[-1 if release is NEWEST else -4] == "worker", "a kubelet was newer than an API server"


def test_a_plain_pulumi_up_is_checked_and_tests_a_snapshot_first(stack: Stack) -> None:
    other = OLDER if running(stack) == of(NEWEST) else NEWEST
    stack.kubectl("create", "poddisruptionbudget", CLIENT, f"--selector=app={CLIENT}", "--min-available=1")
    stack.pulumi("config", "set", "kube-ha:kubernetesVersion", other.kubernetes)
    refused = stack.pulumi("up", "--yes", "--skip-preview", fails=True).output
    assert f"PodDisruptionBudget default/{CLIENT} lets no pod go" in refused
    assert not any(is_outdated(one) for one in stack.machines().values())
    stack.run("env", "KUBE_HA_UPGRADE_CHECKS=no", "pulumi", "preview", "--stack", stack.name, timeout=300)
    stack.kubectl("delete", "poddisruptionbudget", CLIENT)
    with under_load(stack, f"plain pulumi up to {other.kubernetes}"):
        said = stack.run("pulumi", "up", "--yes", "--stack", stack.name, timeout=UP_SECONDS).output
        assert "restore test passed" in said
        go(stack, other)
