"""`HostsControlPlane` under Pulumi's mocks."""

import json
from unittest.mock import Mock

import pulumi
import pytest

from kube_ha import testing
from kube_ha.components.hosts import HostsControlPlane
from kube_ha.components.hosts.self_managed import releases
from kube_ha.components.hosts.self_managed.files import Files
from kube_ha.hosts.fleet import Inventory
from kube_ha.hosts.ssh import Target
from kube_ha.node.agent.steps import steps_of
from kube_ha.node.hosts.release import Release
from tests.support.hosts.stacks import BUCKET, host

PRIVATE_KEY = "-----BEGIN OPENSSH PRIVATE KEY-----\nabc\n-----END OPENSSH PRIVATE KEY-----\n"


def reveal(value):
    return value["value"] if isinstance(value, dict) and "value" in value else value


@pytest.fixture(scope="module")
def result():
    def program():
        hosts = [
            *(host(name) for name in "bc"),
            host("a", address=pulumi.Output.from_input("192.0.2.1"), host_key=pulumi.Output.from_input("ssh-rsa AAAA")),
            *(host(name, role="etcd", zone=zone) for name, zone in zip("def", "abc", strict=True)),
            host("w", role="worker", ssh="admin@w.example.com:2222"),
        ]
        cluster = HostsControlPlane(
            "shop",
            scenario="production",
            hosts=hosts,
            ssh={"private_key": pulumi.Output.secret(PRIVATE_KEY)},
            load_balancer={"virtual_address": "192.0.2.10"},
            backups={"bucket": BUCKET},
        )
        pulumi.export("endpoint", cluster.endpoint)

    return testing.run(program)


def inputs(result, name):
    (resource,) = (resource for resource in result.of_type("hosts:index:Host") if resource.name == f"shop-{name}")
    return resource.inputs


def release(result, name):
    return Release.model_validate_json(reveal(inputs(result, name)["release"]))


def test_outputs_reach_the_hosts(result):
    target = Target.model_validate_json(reveal(inputs(result, "a")["ssh"]))
    assert (target.destination, target.host_key, target.private_key) == ("192.0.2.1", "ssh-rsa AAAA", PRIVATE_KEY)
    assert result.outputs["endpoint"] == "https://192.0.2.10:7443"
    (rollout,) = result.of_type("hosts:index:Rollout")
    assert Inventory.model_validate_json(reveal(rollout.inputs["inventory"])).roster.members == [
        "192.0.2.100", "192.0.2.101", "192.0.2.102",
    ]  # fmt: skip


def test_preview_of_a_running_stack_needs_no_files_of_a_new_version(monkeypatch):
    monkeypatch.setattr(Files, "get", lambda *_: None)
    monkeypatch.setattr(releases, "build", build := Mock())
    # As in a running stack, the cluster's ID and its secrets are known.
    result = testing.run(lambda: HostsControlPlane("shop", scenario="development", hosts=[host("a")]))
    assert inputs(result, "a")["address"] == host("a")["address"]
    build.assert_not_called()


def test_the_state_keeps_only_the_old_file_lists_that_a_return_to_0_3_0_needs():
    lists = {version: [{"name": "kubelet", "version": version}] for version in ("1.36.4", "1.37.2", "1.37.3")}
    assert Files(Mock(saved={"hostFiles": lists})).to_save == {key: lists[key] for key in ("1.36.4", "1.37.2")}


def test_each_role_gets_only_its_own_secrets(result):
    assert release(result, "w").secrets == {}
    assert "PRIVATE KEY" not in release(result, "w").model_dump_json()
    assert set(release(result, "d").secrets) == {"etcd-client-ca", "etcd-peer-ca", "store-ca"}
    assert {"kubernetes-ca", "etcd-peer-ca"} & set(release(result, "a").secrets) == {"kubernetes-ca"}


def test_keys_and_logins_are_only_in_secret_inputs(result):
    for resource in (*result.of_type("hosts:index:Host"), *result.of_type("hosts:index:Rollout")):
        plain = json.dumps([value for value in resource.inputs.values() if reveal(value) is value])
        assert "PRIVATE KEY" not in plain
        assert BUCKET["passphrase"] not in plain


def test_a_release_keeps_its_id_on_the_host(result):
    for name in "adw":
        assert Release.model_validate_json(release(result, name).encode()).id == release(result, name).id


def test_a_release_has_no_field_at_its_default_that_an_older_agent_would_reject(result):
    kubernetes = json.loads(release(result, "a").encode())["machine"]["kubernetes"]
    assert kubernetes["version"]
    assert not {"network_probe", "first_pod_security"} & kubernetes.keys()


def test_the_balancer_starts_before_kubernetes_and_leaves_first(result):
    names = [step.name for step in steps_of(release(result, "a").machine)]
    assert names.index("balancer") == names.index("kubernetes") - 1
    assert names.index("configuration") < names.index("images") < names.index("kubernetes")
    assert names[-1] == "in-place"
    assert "routes" not in names
    assert {"store", "volume", "etcd"} <= {step.name for step in steps_of(release(result, "d").machine)}
