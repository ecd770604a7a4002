"""Rotate the CAs of a running cluster with the commands that a user runs."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.machines import clone as clones
from tests.support.machines import leftovers
from tests.support.machines.fixtures import ROOT
from tests.support.machines.stack import Stack

pytestmark = pytest.mark.timeout(1200)


@pytest.fixture
def stack(clone: Path) -> Iterator[Stack]:
    """Yield a running stack. Destroy it and restore its settings file afterwards."""
    new_stack = Stack(clones.DEVELOPMENT, clone)
    settings = clone / "stacks" / f"Pulumi.{new_stack.name}.yaml"
    before = settings.read_text()
    new_stack.up()
    new_stack.wait_for_redundancy()
    yield new_stack
    new_stack.down()
    settings.write_text(before)
    assert leftovers.find_after_wait(new_stack, ROOT) == []


def get_version(stack: Stack, kubeconfig: Path, *, fails: bool = False) -> str:
    """Return the output of a request for `/version` with this kubeconfig."""
    return stack.run("kubectl", f"--kubeconfig={kubeconfig}", "get", "--raw=/version", fails=fails).output


def test_three_steps_rotate_every_ca_without_data_loss(stack: Stack, tmp_path: Path) -> None:
    stack.kubectl("create", "secret", "generic", "kept", "--from-literal=word=open")
    kubeconfigs = []
    for step in range(3):
        kubeconfigs.append(tmp_path / f"kubeconfig-{step}")
        kubeconfigs[-1].write_text(stack.kubeconfig.read_text())
        print(stack.make("rotate-authorities", "YES=1").output)
        stack.wait_for_redundancy()
        assert stack.kubectl("get", "secret", "kept", "--output=jsonpath={.data.word}") == "b3Blbg=="
    assert "unknown authority" in get_version(stack, kubeconfigs[0], fails=True), "it trusts only the old CA"
    assert "Unauthorized" in get_version(stack, kubeconfigs[1], fails=True), "the old CA signed it"
    assert "gitVersion" in get_version(stack, kubeconfigs[2])
    bundle = stack.kubectl("get", "configmap", "kube-root-ca.crt", "--output=jsonpath={.data}")
    assert bundle.count("BEGIN CERTIFICATE") == 1, "pods still trust the old CA"
