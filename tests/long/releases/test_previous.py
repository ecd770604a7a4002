"""A production stack of the previous release is updated under load, and goes back. The tests run in order."""

import json
from dataclasses import replace

import pytest

from kube_ha.node.platforms.local import MACHINE_API
from kube_ha.node.workers.specification import CERTIFICATE
from kube_ha.releases import NEWEST
from tests.support import releases
from tests.support.machines import clone as clones
from tests.support.machines import configuring, pods, upgrading, worker
from tests.support.machines.roles import Role
from tests.support.machines.stack import eventually

pytestmark = pytest.mark.timeout(3600)

WORKER, MASTERS = "worker-general-1", ("master-1", "master-2", "master-3")
CTR = ("/opt/kube-ha/bin/ctr", "--namespace=k8s.io")


@pytest.fixture(scope="module")
def stack(clone):
    with releases.running(clone, replace(clones.PRODUCTION, workers=1), releases.PREVIOUS) as running:
        running.wait_for_redundancy()
        upgrading.deploy_client(running)
        yield running


@pytest.fixture(scope="module")
def token(stack):
    return releases.create_data(stack)


def await_ready(stack, *own_workers):
    def states():
        return dict(line.split()[:2] for line in stack.kubectl("get", "nodes", "--no-headers").splitlines())

    eventually(lambda: states() == dict.fromkeys((*MASTERS, WORKER, *own_workers), "Ready"), states, 300)


def gets_certificate(stack, role, *names):
    return role.gets_certificate(lambda: "".join(map(stack.console, MASTERS)), *names)


def token_takes_the_control_planes_name(stack):
    token = stack.injector.run(WORKER, "curl", "-fsS", f"{MACHINE_API}/secrets/worker-token")
    return gets_certificate(stack, Role(stack, {"token": token}), MASTERS[0])


def switch(stack, commit=None):
    """Check out a release or the working tree, and update the stack while clients write."""
    before = stack.incarnations()
    with upgrading.under_load(stack, f"to {commit or 'this release'}", may_pull=True):
        releases.check_out(stack.clone, commit)
        stack.make("up", timeout=upgrading.UP_SECONDS)
    assert all(stack.incarnations()[name] > before[name] for name in (*MASTERS, WORKER))


def test_the_update_keeps_the_data_and_the_workers_and_closes_a_gap(stack, token):
    with worker.joined(stack, worker.printed_user_data(stack)):
        await_ready(stack, worker.NAME)
        assert token_takes_the_control_planes_name(stack)
        # A worker outside the groups would pull the next kube-proxy, but the tests have no registry.
        installed = stack.kubectl("get", "daemonset/kube-proxy", "--namespace=kube-system", "-o=jsonpath={..image}")
        following = f"{installed.rpartition(':')[0]}:v{NEWEST.kubernetes}"
        stack.injector.run(worker.NAME, *CTR, "images", "tag", "--force", installed, following)
        switch(stack)
        await_ready(stack, worker.NAME)
        releases.assert_data(stack, token)
        assert not token_takes_the_control_planes_name(stack)
        for name in (WORKER, worker.NAME):
            kubelet = Role.of_kubelet(stack, stack.injector.run(name, "cat", CERTIFICATE))
            assert gets_certificate(stack, kubelet, name)
            assert gets_certificate(stack, kubelet, name, name, stack.machines()[name].address)
        stack.verify()


def test_the_level_rises_in_place_after_a_preview_of_its_effect_and_falls_again(stack):
    def run_as_root(name, **options):
        return stack.kubectl("run", name, "--image=none", "--privileged", "--dry-run=server", **options)

    overrides = json.dumps(pods.python(WORKER, "import time; time.sleep(3600)"))
    stack.kubectl("run", "exporter", "--image=none", "--overrides", overrides)
    stack.kubectl("create", "deployment", "harmless", "--image=none")
    run_as_root("before")
    machines = stack.incarnations()

    configuring.edit(stack, podSecurity={"level": "baseline"})
    preview = " ".join(stack.pulumi("preview").output.split())
    assert "Pod default/exporter: hostPath volumes" in preview.partition("would refuse the pods of these workloads")[2]
    assert "harmless" not in preview
    output = " ".join(stack.up().output.split())
    assert output.index("Pod default/exporter") < output.index("Updating (")
    assert "violates PodSecurity" in run_as_root("raised", fails=True)
    assert "would refuse" not in stack.pulumi("preview", "--expect-no-changes").output

    configuring.update(stack, podSecurity=None)
    run_as_root("lowered")
    assert stack.incarnations() == machines
    stack.kubectl("delete", "pod/exporter", "deployment/harmless", "--wait=false")


def test_the_previous_release_takes_the_cluster_back(stack, token):
    """The previous release replaces the worker, so a new machine must be able to join."""
    switch(stack, releases.PREVIOUS)
    await_ready(stack)
    releases.assert_data(stack, token)
