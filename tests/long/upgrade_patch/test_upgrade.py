"""Change a production stack under load to patches that the repository does not pin, and go back."""

import json
from dataclasses import replace

import pytest

from kube_ha.local.cloud.rolling import is_outdated
from kube_ha.releases import NEWEST, minor_of
from kube_ha.toolchain.downloads import checksums, published
from kube_ha.toolchain.downloads.fetcher import Fetcher
from kube_ha.toolchain.tools.release_tools import MODULES
from tests.support.machines.stack import eventually
from tests.support.machines.upgrading import ADDONS_SECONDS, UP_SECONDS, production_stack, under_load, upgrade_to
from tests.support.machines.verifying import read_json

pytestmark = pytest.mark.timeout(3600)

DEFAULTS = {"etcd": NEWEST.etcd_version, "containerd": NEWEST.containerd, "runc": NEWEST.runc}


def unpinned_patch(program, default):
    """Return the newest patch for which the repository has neither Go modules nor checksums."""
    folder = {"kubernetes": "dl.k8s.io/release", "etcd": "etcd/releases/download"}.get(
        program, f"{program}/releases/download"
    )
    candidates = (
        version
        for version in published.go_versions(MODULES[program], Fetcher())
        if version != default and not any(f"{folder}/v{version}/" in url for url in checksums.PINNED)
    )
    patch = published.newest(candidates, minor_of(default))
    assert patch, f"{program} {minor_of(default)} has no other published patch"
    return patch


@pytest.fixture(scope="module")
def stack(clone):
    with production_stack(clone, NEWEST) as running:
        yield running


def test_a_patch_that_does_not_exist_changes_nothing(stack):
    missing = f"{NEWEST.minor}.999"
    assert f"Kubernetes {missing} was not found" in stack.make("upgrade", f"TO={missing}", fails=True).output
    stack.pulumi("config", "set", "kube-ha:runcVersion", f"{minor_of(NEWEST.runc)}.999")
    assert ".999 was not found" in stack.pulumi("up", "--yes", "--skip-preview", fails=True).output
    stack.pulumi("config", "rm", "kube-ha:runcVersion")
    assert stack.pulumi("config", "get", "kube-ha:kubernetesVersion").output.strip() == NEWEST.kubernetes
    assert not any(is_outdated(machine) for machine in stack.machines().values())


def test_kubernetes_goes_to_an_unpinned_patch_and_back(stack):
    for release in (replace(NEWEST, kubernetes=unpinned_patch("kubernetes", NEWEST.kubernetes)), NEWEST):
        # The old workers cannot know the new patch in advance, so they try to pull its kube-proxy image.
        with under_load(stack, f"to {release.kubernetes}", may_pull=True):
            upgrade_to(stack, release)
        assert json.loads(stack.kubectl("get", "--raw=/version"))["gitVersion"] == f"v{release.kubernetes}"
        stack.verify()


def test_a_worker_without_a_registry_starts_the_kube_proxy_of_another_patch(stack):
    daemon_set = ("--namespace=kube-system", "daemonset/kube-proxy")
    image = stack.kubectl("get", *daemon_set, "--output=jsonpath={.spec.template.spec.containers[0].image}")
    worker = next(name for name, machine in stack.machines().items() if machine.role == "worker")
    other = f"{image.rpartition('.')[0]}.999"
    for name, machine in stack.machines().items():
        if machine.role == "master":
            stack.injector.run(name, "/opt/kube-ha/bin/ctr", "--namespace=k8s.io", "images", "tag", image, other)
    for wanted in (other, image):
        stack.kubectl("set", "image", *daemon_set, f"kube-proxy={wanted}")
        stack.kubectl("rollout", "status", *daemon_set, f"--timeout={ADDONS_SECONDS:.0f}s", timeout=ADDONS_SECONDS + 10)
    log = ("journalctl", "--unit=kube-ha-configure", "--output=cat")
    eventually(lambda: f"cannot pull {other}" in stack.injector.run(worker, *log), lambda: "no log line", 10)


def test_etcd_containerd_and_runc_go_to_unpinned_patches_and_back(stack):
    for versions in ({program: unpinned_patch(program, default) for program, default in DEFAULTS.items()}, DEFAULTS):
        with under_load(stack, f"to {versions}", may_pull=True):
            options = (f"{program.upper()}={version}" for program, version in versions.items())
            stack.make("upgrade", *options, timeout=UP_SECONDS)
        nodes = json.loads(stack.kubectl("get", "nodes", "--output=json"))["items"]
        runtimes = {node["status"]["nodeInfo"]["containerRuntimeVersion"] for node in nodes}
        assert runtimes == {f"containerd://{versions['containerd']}"}
        _, report = read_json(stack, "status")
        assert {machine["etcd_version"] for machine in report["machines"] if machine["etcd_role"]} == {versions["etcd"]}
        for name in (node["metadata"]["name"] for node in nodes):
            assert f"version {versions['runc']}" in stack.injector.run(name, "/opt/kube-ha/bin/runc", "--version")
