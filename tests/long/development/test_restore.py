"""The only machine loses its disk, and the cluster is restored into the same stack or into another stack."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.machines import clone as clones
from tests.support.machines import leftovers
from tests.support.machines.fixtures import ROOT
from tests.support.machines.stack import Stack, eventually

pytestmark = pytest.mark.timeout(900)

ADDONS_SECONDS = 120


@pytest.fixture
def stack(clone: Path) -> Iterator[Stack]:
    """Yield a running stack with a snapshot that contains an encrypted Secret."""
    new_stack = Stack(clones.DEVELOPMENT, clone)
    new_stack.up()
    new_stack.wait_for_redundancy()
    new_stack.kubectl("create", "secret", "generic", "kept", "--from-literal=word=open")
    new_stack.make("snapshot")
    yield new_stack
    new_stack.down()
    assert leftovers.find_after_wait(new_stack, ROOT) == []


@pytest.fixture
def successor(clone: Path, stack: Stack) -> Iterator[Stack]:
    """Yield a second stack that is not up yet, and destroy it afterwards."""
    new_stack = Stack(clones.SUCCESSOR, clone)
    yield new_stack
    new_stack.down()


def secret(stack: Stack) -> str:
    """Return the Secret's value, as the API server decrypts it."""
    return stack.kubectl("get", "secret", "kept", "--output=jsonpath={.data.word}")


def test_cluster_is_restored_after_its_only_disk_is_lost(stack: Stack) -> None:
    value, before = secret(stack), stack.machines()["master-1"].incarnation
    stack.injector.wipe("master-1")
    eventually(lambda: stack.machines()["master-1"].incarnation > before, stack.machines, 60)
    # Pulumi has nothing to change, so `up` fails while it waits for the API server.
    up = stack.make("up", fails=True)
    print(f"make up failed after {up.seconds:.0f} s\n{stack.make('restore', 'YES=1').output}")
    assert secret(stack) == value
    stack.wait_for_redundancy()


def test_destroyed_stack_is_restored_into_another_stack(stack: Stack, successor: Stack, tmp_path: Path) -> None:
    value, token = secret(stack), stack.kubectl("create", "token", "default", "--duration=24h").strip()
    stack.make("recovery-keys", f"FILE={tmp_path}/keys.json")
    stack.make("fetch-snapshot", f"FILE={tmp_path}/snapshot.db")
    stack.down()
    successor.make("adopt-keys", f"FILE={tmp_path}/keys.json")
    successor.up()
    print(successor.make("restore", f"FROM={tmp_path}/snapshot.db", "YES=1").output)
    assert secret(successor) == value
    reviewed = successor.run(
        "sh", "-c", f"""echo '{token_review(token)}' | {kubectl(successor)} create -f - -o json"""
    ).output
    assert json.loads(reviewed)["status"].get("authenticated"), "the old stack's token is rejected"
    address = successor.machines()["master-1"].address
    eventually(lambda: address in kube_proxy_config(successor), lambda: kube_proxy_config(successor), ADDONS_SECONDS)
    successor.wait_for_redundancy()


def token_review(token: str) -> str:
    """Return a TokenReview as JSON."""
    kind = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview"}
    return json.dumps({**kind, "spec": {"token": token}})


def kubectl(stack: Stack) -> str:
    """Return the start of a kubectl command line."""
    return f"kubectl --kubeconfig={stack.kubeconfig}"


def kube_proxy_config(stack: Stack) -> str:
    """Return the kube-proxy configuration, which contains the API server's address."""
    return stack.kubectl("get", "configmap", "kube-proxy", "--namespace=kube-system", "--output=jsonpath={.data}")
