"""Migrate a kubeadm cluster into a stack, following docs/snapshots.md."""

from pathlib import Path

import pytest

from tests.long.development.test_restore import kubectl, token_review
from tests.support.machines import clone as clones
from tests.support.machines import kubeadm_cluster
from tests.support.machines.stack import Stack

pytestmark = pytest.mark.timeout(1200)


def test_migrated_kubeadm_cluster_keeps_objects_secrets_tokens_and_kubeconfig(clone: Path, tmp_path: Path) -> None:
    with kubeadm_cluster.running() as old:
        old.kubectl("create", "namespace", "shop")
        old.kubectl("create", "configmap", "prices", "--namespace=shop", "--from-literal=tea=3")
        old.kubectl("create", "secret", "generic", "kept", "--namespace=shop", "--from-literal=word=open")
        old.kubectl("create", "service", "clusterip", "web", "--namespace=shop", "--tcp=80")
        address = old.kubectl("get", "service", "web", "--namespace=shop", "--output=jsonpath={.spec.clusterIP}")
        old.kubectl("create", "serviceaccount", "deployer", "--namespace=shop")
        token = old.kubectl("create", "token", "deployer", "--namespace=shop", "--duration=24h").strip()
        snapshot, pki = old.snapshot(tmp_path), old.fetch("/etc/kubernetes/pki", tmp_path)
        administrator = old.fetch("/etc/kubernetes/admin.conf", tmp_path)

    stack = Stack(clones.SUCCESSOR, clone)
    file = clone / f"stacks/Pulumi.{stack.name}.yaml"
    file.write_text(file.read_text().replace("}", f", serviceCidr: {kubeadm_cluster.SERVICES}}}"))
    try:
        stack.make("adopt-keys", f"FILE={pki}")
        stack.up()
        print(stack.make("restore", f"FROM={snapshot}", "DRY_RUN=1").output)
        print(stack.make("restore", f"FROM={snapshot}", "YES=1").output)
        assert stack.kubectl("get", "configmap", "prices", "--namespace=shop", "--output=jsonpath={.data.tea}") == "3"
        word = stack.kubectl("get", "secret", "kept", "--namespace=shop", "--output=jsonpath={.data.word}")
        assert word == "b3Blbg=="
        assert address in stack.kubectl("get", "service", "web", "--namespace=shop")
        reviewed = stack.run("sh", "-c", f"echo '{token_review(token)}' | {kubectl(stack)} create -f - -o json").output
        assert '"authenticated": true' in reviewed, "the old cluster's token is rejected"
        server = f"--server=https://{stack.machines()['master-1'].address}:6443"
        assert "shop" in stack.run("kubectl", f"--kubeconfig={administrator}", server, "get", "namespaces").output
        # The old machine is not part of the stack, so the agent deletes its Node once that is unreachable.
        stack.kubectl("wait", "node", kubeadm_cluster.NAME, "--for=delete", "--timeout=240s", timeout=250)
        stack.wait_for_redundancy()
    finally:
        stack.down()
