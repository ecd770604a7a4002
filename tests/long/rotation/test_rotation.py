"""Rotate the CAs of three control plane nodes and a worker, while clients write from outside and from a pod."""

import json
from contextlib import contextmanager, nullcontext

import pytest

from kube_ha.local.cloud.rolling import is_outdated
from kube_ha.releases import NEWEST
from kube_ha.settings.authorities import AuthoritySettings
from kube_ha.toolchain.progress import heartbeat
from tests.support.machines import configuring, worker
from tests.support.machines.steady_writer import PAUSE_SECONDS, writing
from tests.support.machines.upgrading import await_pod_write, pod_write_counts, production_stack

pytestmark = pytest.mark.timeout(2400)

REFUSALS = ("do not trust the new CAs", "certificates from the old CAs", None)
"""Expected refusal after each step, while a worker from before that step is still in the cluster."""


@pytest.fixture
def stack(clone):
    with production_stack(clone, NEWEST) as running:
        yield running


@contextmanager
def replacing_one_at_a_time(stack):
    """Assert that the block replaces each control plane node once, never two at once, and keeps the member IDs."""
    members, boots = stack.member_ids(stack.leader()), stack.incarnations()
    unavailable, replaced = set(), set()

    def sample():
        """Record the unavailable nodes: each counts from when it starts to leave until its replacement is ready."""
        nodes = [view for view in stack.machines().values() if view.role == "master"]
        replaced.update(view.machine for view in nodes if view.incarnation > boots[view.machine] and view.ready)
        started = {
            view.machine
            for view in nodes
            if view.phase == "leaving" or view.init_pid is None or view.incarnation > boots[view.machine]
        }
        unavailable.add(frozenset(started - replaced))

    with heartbeat(1, sample):
        yield
        stack.wait_for_redundancy()
    assert unavailable - {frozenset()} == {frozenset([name]) for name in members}
    assert not any(is_outdated(view) for view in stack.machines().values())
    assert {name: stack.incarnations()[name] - boots[name] for name in members} == dict.fromkeys(members, 1)
    assert stack.member_ids(stack.leader()) == members


@contextmanager
def own_worker(stack, refusal):
    """Run a worker outside the groups during a step. Assert that it stays Ready, and alone blocks the next step."""
    with worker.joined(stack, worker.printed_user_data(stack)) as name:
        worker.await_ready(stack, name)
        yield
        assert worker.is_ready(stack, name)
        assert f"{refusal}: {name}. " in " ".join(stack.make("rotate-cas", "YES=1", fails=True).output.split())
        current = json.loads(stack.pulumi("config", "get", "kube-ha:authorities").output)
        following = AuthoritySettings.model_validate(current).next_step.model_dump(mode="json")
        assert f"{refusal}: {name}. " in configuring.update(stack, authorities=following, fails=True).output
        configuring.edit(stack, authorities=current)


def get_version(stack, kubeconfig, *, fails=False):
    return stack.run("kubectl", f"--kubeconfig={kubeconfig}", "get", "--raw=/version", fails=fails).output


def test_every_ca_is_rotated_without_losing_a_write_and_old_credentials_fail(stack, tmp_path):
    stack.kubectl("create", "secret", "generic", "kept", "--from-literal=word=open")
    kubeconfigs = [tmp_path / f"kubeconfig-{step}" for step in range(3)]
    with writing(stack, pause=PAUSE_SECONDS) as writer:
        for earlier, refusal in zip(kubeconfigs, REFUSALS, strict=True):
            earlier.write_text(stack.kubeconfig.read_text())
            with own_worker(stack, refusal) if refusal else nullcontext(), replacing_one_at_a_time(stack):
                step = stack.make("rotate-authorities", "YES=1", timeout=1200)
            await_pod_write(stack)
            print(f"{step.output}\n{step.seconds:.0f} s; in the pod so far: {dict(pod_write_counts(stack))}")
            # The kubeconfig from before this step still works.
            writer.await_service()
            writer.use_kubeconfig(stack.kubeconfig)
            assert stack.kubectl("get", "secret", "kept", "--output=jsonpath={.data.word}") == "b3Blbg=="
    assert "unknown authority" in get_version(stack, kubeconfigs[0], fails=True), "it trusts only the old CA"
    assert "Unauthorized" in get_version(stack, kubeconfigs[1], fails=True), "the old CA signed it"
    assert "gitVersion" in get_version(stack, kubeconfigs[2])
    bundle = stack.kubectl("get", "configmap", "kube-root-ca.crt", "--output=jsonpath={.data}")
    assert bundle.count("BEGIN CERTIFICATE") == 1, "pods still trust the old CA"
