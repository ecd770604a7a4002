"""A production stack of the older Kubernetes version, with clients that write from outside and from a pod."""

import json
import statistics
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest

from kube_ha.local.cloud.rolling import is_outdated
from kube_ha.local.cloud.view import MachineView
from kube_ha.releases import NEWEST, RELEASES, Release
from tests.support.machines import clone as clones
from tests.support.machines import pods
from tests.support.machines.fixtures import destroyed_afterwards
from tests.support.machines.stack import Stack, eventually
from tests.support.machines.steady_writer import writing

OLDER: Final = next(release for release in RELEASES if release.minor != NEWEST.minor)
UP_SECONDS: Final = 2400.0
"""Timeout for `up`. Without access to downloads, the other version is built from source first."""
ADDONS_SECONDS: Final = 180.0
BASELINE_SECONDS: Final = 15.0
CLIENT: Final = "pod-client"


@pytest.fixture(scope="module")
def stack(clone: Path) -> Iterator[Stack]:
    """Yield a production stack of the older version, with a client on its worker."""
    with production_stack(clone, OLDER) as running:
        yield running


@contextmanager
def production_stack(clone: Path, release: Release) -> Iterator[Stack]:
    """Yield a stack with a client on its worker, and assert afterwards that applications still work."""
    with running_stack(clone, replace(clones.PRODUCTION, workers=1), release) as running:
        running.wait_for_redundancy()
        deploy_client(running)
        yield running
        running.verify()


@contextmanager
def running_stack(clone: Path, declaration: clones.StackDeclaration, release: Release) -> Iterator[Stack]:
    clones.declare(clone, declaration)
    try:
        with destroyed_afterwards(Stack(declaration, clone)) as new_stack:
            new_stack.pulumi("stack", "select", "--create")
            new_stack.pulumi("config", "set", "kube-ha:kubernetesVersion", release.kubernetes)
            new_stack.make("up", timeout=UP_SECONDS)
            yield new_stack
    finally:
        clones.declare(clone, next(one for one in clones.ALL if one.name == declaration.name))


def deploy_client(stack: Stack) -> None:
    stack.kubectl("create", "configmap", CLIENT)
    stack.kubectl("create", "rolebinding", CLIENT, "--clusterrole=edit", "--serviceaccount=default:default")
    labels, program = {"app": CLIENT}, Path(__file__).with_name("pod_client.py").read_text()
    template = {"metadata": {"labels": labels}, "spec": pods.python_spec("-c", program)}
    spec = {"selector": {"matchLabels": labels}, "template": template}
    stack.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": CLIENT}, "spec": spec})
    eventually(lambda: bool(pod_write_counts(stack)), lambda: stack.kubectl("describe", "pods"), ADDONS_SECONDS)


def pod_write_counts(stack: Stack) -> Counter[str]:
    """Return the write counters, summed over all client pods so far."""
    data = json.loads(stack.kubectl("get", "configmap", CLIENT, "--output=json")).get("data", {})
    return sum((Counter(json.loads(counters)) for counters in data.values()), Counter())


def await_pod_write(stack: Stack) -> None:
    written = pod_write_counts(stack)["written"]
    eventually(lambda: pod_write_counts(stack)["written"] > written, lambda: pod_write_counts(stack), ADDONS_SECONDS)


@contextmanager
def under_load(stack: Stack, what: str, *, may_pull: bool = False) -> Iterator[None]:
    """Write from outside and from a pod until the cluster has full redundancy, and print both clients' results."""
    # `make upgrade` is refused while a PodDisruptionBudget allows no disruption.
    budgets = ("get", "poddisruptionbudgets", "--all-namespaces", "--output=jsonpath={..disruptionsAllowed}")
    eventually(lambda: "0" not in stack.kubectl(*budgets).split(), lambda: stack.kubectl(*budgets[:3]), ADDONS_SECONDS)
    with writing(stack, pause=0.2, retries=1) as writer:
        time.sleep(BASELINE_SECONDS)
        baseline_count, before, start = len(writer.durations), pod_write_counts(stack), time.monotonic()
        yield
        seconds = time.monotonic() - start
        stack.wait_for_redundancy()
    pod = pod_write_counts(stack) - before
    p99 = [
        1000 * statistics.quantiles(durations, n=100, method="inclusive")[-1]
        for durations in (writer.durations[:baseline_count], writer.durations[baseline_count:])
    ]
    print(
        f"{what}: {seconds:.0f} s; outside {len(writer.acknowledged)} written, {len(writer.retried)} retried"
        f" {dict(Counter(error.rpartition(': ')[2][:30] for error in writer.retried))},"
        f" {len(writer.failed)} failed {writer.failed[-1:]}, gap {writer.longest_gap:.2f} s,"
        f" p99 {p99[0]:.0f} ms before and {p99[1]:.0f} ms meanwhile; in the pod {dict(pod)}"
    )
    await_pod_write(stack)
    events = stack.kubectl("get", "events", "--namespace=kube-system", "--field-selector=reason=Pulling")
    assert may_pull or "Pulling" not in events, "a machine lacked the image of an add-on"


def running_versions(stack: Stack) -> set[str]:
    """Return the versions of the kubelets, kube-proxy and CoreDNS."""
    nodes = stack.kubectl("get", "nodes", "--output=jsonpath={.items[*].status.nodeInfo.kubeletVersion}").split()
    addons = ("daemonset/kube-proxy", "deployment/coredns")
    image = "--output=jsonpath={.items[*].spec.template.spec.containers[0].image}"
    images = stack.kubectl("get", "--namespace=kube-system", *addons, image).split()
    return {*nodes, *(name.rpartition(":")[2] for name in images)}


def versions_of(release: Release) -> set[str]:
    return {f"v{release.kubernetes}", f"v{release.coredns}"}


def upgrade_to(stack: Stack, to: Release) -> None:
    stack.make("upgrade", f"TO={to.kubernetes}", timeout=UP_SECONDS)
    eventually(lambda: running_versions(stack) == versions_of(to), lambda: running_versions(stack), ADDONS_SECONDS)


def wait_for_machine(stack: Stack, role: str, holds: Callable[[MachineView], object]) -> str:
    """Wait until a machine of the role meets the condition, and return its name."""
    names: list[str] = []

    def has_match() -> bool:
        names.extend(name for name, machine in stack.machines().items() if machine.role == role and holds(machine))
        return bool(names)

    eventually(has_match, stack.machines, 600)
    return names[0]


def is_booting_new_version(one: MachineView) -> bool:
    return bool(one.init_pid and one.started) and not is_outdated(one) and not one.ready


def control_plane_is_new(stack: Stack) -> bool:
    return all(
        machine.ready and not is_outdated(machine) for machine in stack.machines().values() if machine.role == "master"
    )
