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

from kube_ha.local.provider.rolling import is_outdated
from kube_ha.local.provider.view import MachineView
from kube_ha.releases import NEWEST, RELEASES, Release
from tests.support.machines import clone as clones
from tests.support.machines import pods
from tests.support.machines.stack import Stack, eventually
from tests.support.machines.steady_writer import writing

OLDER: Final = next(release for release in RELEASES if release.minor != NEWEST.minor)
UP_SECONDS: Final = 2400.0
"""Where downloads cannot be reached, the other version is built first."""
ADDONS_SECONDS: Final = 180.0
CALM_SECONDS: Final = 15.0
CLIENT: Final = "pod-client"


@pytest.fixture(scope="module")
def stack(clone: Path) -> Iterator[Stack]:
    """A production stack of the older version, with a client on its worker."""
    made = Stack(replace(clones.PRODUCTION, workers=1), clone)
    clones.declare(clone, made.declaration)
    try:
        made.pulumi("stack", "select", "--create")
        made.pulumi("config", "set", "kube-ha:kubernetesVersion", OLDER.kubernetes)
        made.make("up", timeout=UP_SECONDS)
        made.wait_for_redundancy()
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
def under_load(stack: Stack, what: str) -> Iterator[None]:
    """Write from outside and from a pod until the cluster is complete again, and print what both clients saw."""
    # `make upgrade` refuses while a disruption budget lets no pod go.
    budgets = ("get", "poddisruptionbudgets", "--all-namespaces", "--output=jsonpath={..disruptionsAllowed}")
    eventually(lambda: "0" not in stack.kubectl(*budgets).split(), lambda: stack.kubectl(*budgets[:3]), ADDONS_SECONDS)
    with writing(stack, pause=0.2, retries=1) as writer:
        time.sleep(CALM_SECONDS)
        calm, before, begun = len(writer.taken), in_pods(stack), time.monotonic()
        yield
        seconds = time.monotonic() - begun
        stack.wait_for_redundancy()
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
    written = in_pods(stack)["written"]
    eventually(lambda: in_pods(stack)["written"] > written, lambda: in_pods(stack), ADDONS_SECONDS)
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
    return bool(one.init_pid and one.started) and not is_outdated(one) and not one.ready


def control_plane_is_new(stack: Stack) -> bool:
    return all(one.ready and not is_outdated(one) for one in stack.machines().values() if one.role == "master")
