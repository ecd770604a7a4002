"""Rotate the CAs of three control plane nodes while a client writes. No write is lost, and old credentials fail."""

import pytest

from tests.support.machines.steady_writer import writing

pytestmark = pytest.mark.timeout(1800)


def get_version(stack, kubeconfig, *, fails=False):
    return stack.run("kubectl", f"--kubeconfig={kubeconfig}", "get", "--raw=/version", fails=fails).output


def test_every_ca_is_rotated_while_a_client_writes(stack, tmp_path):
    stack.kubectl("create", "secret", "generic", "kept", "--from-literal=word=open")
    kubeconfigs = [tmp_path / f"kubeconfig-{step}" for step in range(3)]
    with writing(stack) as writer:
        for earlier in kubeconfigs:
            earlier.write_text(stack.kubeconfig.read_text())
            print(stack.make("rotate-authorities", "YES=1", timeout=1200).output)
            stack.wait_for_redundancy()
            # The kubeconfig from before this step still works.
            writer.await_service()
            writer.use_kubeconfig(stack.kubeconfig)
            assert stack.kubectl("get", "secret", "kept", "--output=jsonpath={.data.word}") == "b3Blbg=="
    assert "unknown authority" in get_version(stack, kubeconfigs[0], fails=True), "it trusts only the old CA"
    assert "Unauthorized" in get_version(stack, kubeconfigs[1], fails=True), "the old CA signed it"
    assert "gitVersion" in get_version(stack, kubeconfigs[2])
    bundle = stack.kubectl("get", "configmap", "kube-root-ca.crt", "--output=jsonpath={.data}")
    assert bundle.count("BEGIN CERTIFICATE") == 1, "pods still trust the old CA"
