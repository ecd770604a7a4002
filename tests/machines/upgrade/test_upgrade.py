"""Kubernetes and etcd go up by a minor version and back, under clients outside and in a pod; also when that goes wrong.

`RUNS=5` repeats the drill without faults. They share one stack, in their order.
"""

import json
import os
import signal
import statistics
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest

from kube_ha.drills.injector import InjectionError
from kube_ha.local.provider.rolling import is_old
from kube_ha.local.provider.view import MachineView
from kube_ha.releases import ETCD, NEWEST, RELEASES, Release
from tests.machines import clone as clones
from tests.machines import pods
from tests.machines.drilling import FLOOR_SECONDS, RUNS
from tests.machines.stack import Stack, eventually
from tests.machines.steady_writer import Writer, collected

pytestmark = [pytest.mark.machines, pytest.mark.campaign, pytest.mark.timeout(3600)]

OLDER: Final = next(release for release in RELEASES if release.minor != NEWEST.minor)
UP_SECONDS: Final = 2400.0
"""Where downloads cannot be reached, the other version is built first."""
ADDONS_SECONDS: Final = 180.0
FAILED_MAX: Final = 0.05
CALM_SECONDS: Final = 15.0
CLIENT: Final = "pod-client"
CRASH: Final = "while sleep 0.2; do pkill -KILL --exact kube-apiserver; done"


@pytest.fixture(scope="module")
def stack(clone: Path) -> Iterator[Stack]:
    """A production stack of the older version, with a client on its worker."""
    made = Stack(replace(clones.PRODUCTION, workers=1), clone)
    clones.declare(clone, made.declared)
    try:
        made.pulumi("stack", "select", "--create")
        made.pulumi("config", "set", "kube-ha:kubernetesVersion", OLDER.kubernetes)
        made.make("up", timeout=UP_SECONDS)
        made.wait_whole()
        deploy_client(made)
        yield made
    finally:
        made.down()
        clones.declare(clone, clones.PRODUCTION)


def deploy_client(stack: Stack) -> None:
    stack.kubectl("create", "configmap", CLIENT)
    stack.kubectl("create", "rolebinding", CLIENT, "--clusterrole=edit", "--serviceaccount=default:default")
    labels, program = {"app": CLIENT}, Path(__file__).with_name("pod_client.py").read_text()
    template = {"metadata": {"labels": labels}, "spec": pods.running("-c", program)}
    spec = {"selector": {"matchLabels": labels}, "template": template}
    stack.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": CLIENT}, "spec": spec})
    eventually(lambda: bool(in_pods(stack)), lambda: stack.kubectl("describe", "pods"), ADDONS_SECONDS)


def in_pods(stack: Stack) -> Counter[str]:
    """What became of the writes of all its pods so far."""
    said = json.loads(stack.kubectl("get", "configmap", CLIENT, "--output=json")).get("data", {})
    return sum((Counter(json.loads(one)) for one in said.values()), Counter())


@contextmanager
def under_load(stack: Stack, what: str, *, gap_max: float = FLOOR_SECONDS, failed_max: float = 0.005) -> Iterator[None]:
    """Until the cluster is whole again; prints and judges what clients saw, which wait for a second and retry once."""
    # `make upgrade` refuses while a disruption budget lets no pod go.
    budgets = ("get", "poddisruptionbudgets", "--all-namespaces", "--output=jsonpath={..disruptionsAllowed}")
    eventually(lambda: "0" not in stack.kubectl(*budgets).split(), lambda: stack.kubectl(*budgets[:3]), ADDONS_SECONDS)
    with Writer(stack.kubeconfig, pause=0.2, retries=1) as writer:
        time.sleep(CALM_SECONDS)
        calm, before, begun = len(writer.taken), in_pods(stack), time.monotonic()
        yield
        seconds = time.monotonic() - begun
        stack.wait_whole()
    pod = in_pods(stack) - before
    p99 = [
        1000 * statistics.quantiles(some, n=100, method="inclusive")[-1]
        for some in (writer.taken[:calm], writer.taken[calm:])
    ]
    print(
        f"{what}: {seconds:.0f} s; outside {len(writer.acknowledged)} written, {len(writer.retried)} retried"
        f" {dict(Counter(one.rpartition(': ')[2][:30] for one in writer.retried))},"
        f" {len(writer.failed)} failed {writer.failed[-1:]}, gap {writer.longest_gap:.2f} s,"
        f" p99 {p99[0]:.0f} ms before and {p99[1]:.0f} ms meanwhile; in the pod {dict(pod)}"
    )
    writer.check(collected(stack), gap_max=gap_max, failed_max=failed_max)
    assert pod["failed"] < failed_max * pod["written"]
    events = stack.kubectl("get", "events", "--namespace=kube-system", "--field-selector=reason=Pulling")
    assert "Pulling" not in events, "a machine lacked the image of an add-on"


def running(stack: Stack) -> set[str]:
    """Versions of kubelets, kube-proxy and CoreDNS."""
    nodes = stack.kubectl("get", "nodes", "--output=jsonpath={.items[*].status.nodeInfo.kubeletVersion}").split()
    addons = ("daemonset/kube-proxy", "deployment/coredns")
    image = "--output=jsonpath={.items[*].spec.template.spec.containers[0].image}"
    images = stack.kubectl("get", "--namespace=kube-system", *addons, image).split()
    return {*nodes, *(name.rpartition(":")[2] for name in images)}


def of(release: Release) -> set[str]:
    return {f"v{release.kubernetes}", f"v{release.coredns}"}


def go(stack: Stack, to: Release) -> None:
    stack.make("upgrade", f"TO={to.kubernetes}", timeout=UP_SECONDS)
    eventually(lambda: running(stack) == of(to), lambda: running(stack), ADDONS_SECONDS)


def found(stack: Stack, role: str, holds: Callable[[MachineView], object]) -> str:
    """The first machine of a role of which something holds, as soon as there is one."""
    names: list[str] = []

    def look() -> bool:
        names.extend(name for name, one in stack.machines().items() if one.role == role and holds(one))
        return bool(names)

    eventually(look, stack.machines, 600)
    return names[0]


def boots(one: MachineView) -> bool:
    return bool(one.init_pid and one.started) and not is_old(one) and not one.ready


def control_plane_is_new(stack: Stack) -> bool:
    return all(one.ready and not is_old(one) for one in stack.machines().values() if one.role == "master")


def test_a_target_that_does_not_start_holds_the_roll_and_the_way_back_ends_it(stack: Stack) -> None:
    """Meanwhile another machine dies, and so gets that version too."""

    def spoil(name: str) -> None:
        found(stack, "master", lambda one: one.machine == name and boots(one))
        eventually(lambda: stack.injector.run(name, "systemd-run", "sh", "-c", CRASH) is not None, stack.machines, 30)

    with under_load(stack, "a target that does not start, and back", failed_max=FAILED_MAX):
        upgrade = stack.start("make", "upgrade", f"STACK={stack.name}", f"TO={NEWEST.kubernetes}")
        try:
            spoil(found(stack, "master", lambda one: one.phase == "leaving"))
            time.sleep(45)
            waiting = [name for name, one in stack.machines().items() if one.role == "master" and is_old(one)]
            assert [stack.machines()[name].ready for name in waiting] == [True, True]
            stack.injector.kill(waiting[0])
            spoil(waiting[0])
        finally:
            os.killpg(upgrade.pid, signal.SIGINT)
            said, _ = upgrade.communicate(timeout=120)
        assert f"to go back: make upgrade STACK={stack.name} TO={OLDER.kubernetes}" in said
        go(stack, OLDER)


def test_a_machine_dies_in_every_step(stack: Stack) -> None:
    def restore_tests(one: MachineView) -> bool:
        with suppress(InjectionError):
            return bool(stack.injector.run(one.machine, "pgrep", "--full", "etcd.*--force-new-cluster"))
        return False

    steps = {
        "it tests the snapshot": ("master", restore_tests),
        "it leaves": ("master", lambda one: one.phase == "leaving"),
        "it starts the new version": ("master", lambda one: boots(one) and one.phase == "kubernetes"),
        "add-ons follow": ("master", lambda _: control_plane_is_new(stack)),
        "it joins with the new version": ("worker", boots),
    }
    with under_load(stack, "a machine killed in every step", failed_max=FAILED_MAX), ThreadPoolExecutor() as pool:
        upgrade = pool.submit(go, stack, NEWEST)
        for when, (role, holds) in steps.items():
            name = found(stack, role, lambda one, holds=holds: upgrade.done() or holds(one))
            assert not upgrade.done(), f"it ended before {when}: {upgrade.exception()}"
            stack.injector.kill(name)
            print(f"{name} was killed while {when}")
        upgrade.result()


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
    assert not any(is_old(one) for one in stack.machines().values())
    stack.run("env", "KUBE_HA_UPGRADE_CHECKS=no", "pulumi", "preview", "--stack", stack.name, timeout=300)
    stack.kubectl("delete", "poddisruptionbudget", CLIENT)
    with under_load(stack, f"plain pulumi up to {other.kubernetes}"):
        said = stack.run("pulumi", "up", "--yes", "--stack", stack.name, timeout=UP_SECONDS).output
        assert "restore test passed" in said
        go(stack, other)


def etcds(stack: Stack) -> set[str]:
    """Versions of etcd's members."""
    said = [
        json.loads(stack.etcdctl(one.name, "endpoint", "status", "--write-out=json")) for one in stack.view().members
    ]
    return {answer[0]["Status"]["version"] for answer in said}


def test_a_minor_version_of_etcd_back_and_up(stack: Stack) -> None:
    for version in sorted(ETCD)[-2:]:
        with under_load(stack, f"etcd {version}"):
            stack.pulumi("config", "set", "--path", "kube-ha:etcd.version", version)
            stack.make("up", timeout=UP_SECONDS)
        assert etcds(stack) == {ETCD[version]}
