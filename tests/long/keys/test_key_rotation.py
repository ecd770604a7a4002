"""Rotate the service account key and the Secret encryption key of a running cluster, and restore an older snapshot."""

import base64
import json
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from typing import Final

import pytest
import yaml

from tests.support.machines import clone as clones
from tests.support.machines import configuring
from tests.support.machines.fixtures import BringUp
from tests.support.machines.stack import UP_SECONDS, CommandResult, Stack
from tests.support.machines.steady_writer import LABEL, SECRETS, Writer

pytestmark = pytest.mark.timeout(1200)

OUTAGE_SECONDS: Final = 20.0
"""Failures closer together than this belong to the same replacement of the only control plane node."""

LEGACY: Final = {
    "apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token",
    "metadata": {"name": "legacy", "annotations": {"kubernetes.io/service-account.name": "default"}},
}  # fmt: skip


@pytest.fixture
def stack(bring_up: BringUp) -> Iterator[Stack]:
    with bring_up(clones.DEVELOPMENT) as running:
        running.wait_for_redundancy()
        yield running


def service_account_kubeconfig(stack: Stack, folder: Path, number: int) -> Path:
    """Write a kubeconfig with a fresh service account token, like one that a kubelet has just renewed."""
    document = yaml.safe_load(stack.kubeconfig.read_text())
    document["users"][0]["user"] = {"token": stack.kubectl("create", "token", "default").strip()}
    path = folder / f"account-{number}"
    path.write_text(yaml.safe_dump(document))
    return path


def keys_in_etcd(stack: Stack) -> set[str]:
    """Return the names of the encryption keys, from the prefixes of the Secrets in etcd."""
    response = json.loads(stack.etcdctl("master-1", "get", "/registry/secrets/", "--prefix", "--write-out=json"))
    return {base64.b64decode(entry["value"]).split(b":")[4].decode() for entry in response["kvs"]}


def secret_value(stack: Stack) -> str:
    return stack.kubectl("get", "secret", "kept", "--output=jsonpath={.data.word}")


def sign_with_pulumi(stack: Stack) -> CommandResult:
    """Take the second step as the user of a component does."""
    refused = configuring.update(stack, keys={"signing": 2, "trusted": [1, 2]}, fails=True)
    assert "clients may still use old tokens" in refused.output
    return stack.run("env", "KUBE_HA_ROTATE_NOW=yes", *configuring.up_command(stack), timeout=UP_SECONDS)


def test_three_steps_rotate_both_keys_and_an_older_snapshot_still_restores(stack: Stack, tmp_path: Path) -> None:
    stack.kubectl("create", "clusterrolebinding", "writer", "--clusterrole=edit", "--serviceaccount=default:default")
    stack.kubectl("create", "secret", "generic", "kept", "--from-literal=word=open")
    (tmp_path / "legacy.json").write_text(json.dumps(LEGACY))
    stack.kubectl("create", f"--filename={tmp_path}/legacy.json")
    snapshot = stack.make("snapshot").output.split()[-1]
    first = service_account_kubeconfig(stack, tmp_path, 0)
    found = [keys_in_etcd(stack)]
    with Writer(first, objects=SECRETS) as writer:
        for number in range(1, 4):
            if number > 1:
                refused = stack.make("rotate-keys", "YES=1", fails=True).output
                assert ("clients may still use old tokens" if number == 2 else "default/legacy") in refused
            result = sign_with_pulumi(stack) if number == 2 else stack.make("rotate-keys", "YES=1", "NOW=1")
            print(f"{result.output}\nstep {number}: {result.seconds:.0f} s, {len(writer.acknowledged)} written")
            writer.use_kubeconfig(service_account_kubeconfig(stack, tmp_path, number))
            stack.wait_for_redundancy()
            found.append(keys_in_etcd(stack))
            assert secret_value(stack) == "b3Blbg=="
    print(f"{len(writer.failed)} failed, longest gap {writer.longest_gap:.1f} s: {sorted(set(writer.failed))}")
    assert found == [{"key1"}, {"key1"}, {"key2"}, {"key2"}]
    outages = 1 + sum(later - earlier > OUTAGE_SECONDS for earlier, later in pairwise(writer.failed_at))
    assert outages <= 3, "writes failed outside the replacements of the only control plane node"
    listed = stack.kubectl("get", "secrets", f"--selector={LABEL}", "--output=name").split()
    assert set(writer.acknowledged) <= {name.removeprefix("secret/") for name in listed}
    assert "Unauthorized" in stack.run("kubectl", f"--kubeconfig={first}", "get", "secrets", fails=True).output
    print(stack.make("prove", f"SNAPSHOT={snapshot}").output)
    print(stack.make("restore", f"SNAPSHOT={snapshot}", "YES=1").output)
    assert secret_value(stack) == "b3Blbg=="
    assert keys_in_etcd(stack) >= {"key1"}
    stack.wait_for_redundancy()
    stack.verify()
