"""Commands find a component's cluster, settings and provider in the state of a user's own program."""

import json
from types import SimpleNamespace

import pytest
from pulumi.runtime.rpc import _special_secret_sig, _special_sig_key

from kube_ha.cli.base import configuration
from kube_ha.cli.base.component_engine import ComponentEngine, is_own_program
from kube_ha.cli.upgrades import component_upgrade, upgrade, upgrade_settings
from kube_ha.cli.upgrades.upgrade_state import DesiredVersions
from kube_ha.compat.cli_main import main
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.upgrades.upgrade_state import NodeVersions

OLD, NEW = "1.36.4", "1.37.2"


def secret(value, *, shown):
    content = {"plaintext": json.dumps(value)} if shown else {"ciphertext": "v1:abc"}
    return {_special_sig_key: _special_secret_sig, **content}


def cluster(name, *, shown):
    def resource(type_, parent="", **more):
        return {"urn": f"urn::{type_}::{name}", "type": type_, "parent": parent and f"urn::{parent}::{name}", **more}

    settings = json.dumps({"cloud": "aws", "scenario": "production", "region": "eu-west-1", "tags": {"of": name}})
    wrapper, plane = "kube-ha:index:ControlPlane", "kube-ha:aws:ControlPlane"
    return [
        resource("pulumi:providers:aws", inputs={"profile": name, "secretKey": secret(f"key of {name}", shown=shown)}),
        resource("aws:rds/instance:Instance"),
        resource(wrapper),
        resource(plane, wrapper, outputs={"kubeconfig": secret(f"kubeconfig of {name}", shown=shown)}),
        resource("aws:s3/bucket:Bucket", plane, provider=f"urn::pulumi:providers:aws::{name}::id"),
        resource(
            "pulumi:index:Stash",
            wrapper,
            outputs={"input": {"cloud": "aws", "controlPlane": "managed", "settings": settings}},
        ),
    ]


class Exporting(ComponentEngine):
    def __init__(self, clusters, wanted=""):
        super().__init__("prod", None, wanted)
        self.clusters = clusters

    def read(self, *arguments):
        resources = [one for name in self.clusters for one in cluster(name, shown="--show-secrets" in arguments)]
        return json.dumps({"deployment": {"resources": resources}})


def test_commands_see_only_the_chosen_cluster():
    engine = Exporting(["shop", "staging"], "staging")
    assert [one["urn"] for one in engine.resources()] == [one["urn"] for one in cluster("staging", shown=False)[3:]]
    assert engine.outputs() == {"kubeconfig": "kubeconfig of staging"}
    assert configuration.load_settings(engine).tags == {"of": "staging"}
    assert configuration.read_namespace(engine, "aws") == {"profile": "staging", "secretKey": "key of staging"}


def test_the_only_cluster_needs_no_name():
    assert Exporting(["shop"]).cluster == "shop"


@pytest.mark.parametrize(
    ("clusters", "wanted", "message"),
    [
        ([], "", "has no kube-ha control plane"),
        (["shop", "staging"], "", "has several clusters: shop, staging. Choose one, for example --cluster shop"),
        (["shop"], "sho", "--cluster sho: not found in stack prod. Available clusters: shop"),
    ],
)
def test_an_unclear_cluster_is_refused(clusters, wanted, message):
    with pytest.raises(RefusedError, match=message):
        Exporting(clusters, wanted).resources()


@pytest.mark.parametrize(
    ("project", "stack", "own"),
    [
        ("name: shop", None, True),
        ("name: shop", "config: {aws:region: eu-west-1}", True),
        ("name: shop", "config: {kube-ha:cloud: aws}", False),
        ("name: kube-ha", "config: {cloud: aws}", False),
    ],
)
def test_a_project_of_stack_files_is_told_from_a_program_of_the_users(tmp_path, project, stack, own):
    (tmp_path / "Pulumi.yaml").write_text(project)
    if stack:
        (tmp_path / "stacks").mkdir()
        (tmp_path / "stacks/Pulumi.prod.yaml").write_text(stack)
    assert is_own_program(tmp_path) is own


@pytest.mark.parametrize(
    ("versions", "action", "next_step"),
    [
        ((OLD, OLD), "check_self_managed", "The update starts by taking and verifying an etcd snapshot"),
        ((NEW, OLD), "await_first_step", f"upgrades the remaining machines to {NEW}"),
        ((NEW, NEW), "await_machines", f"all machines of shop run Kubernetes {NEW}"),
    ],
)
def test_an_upgrade_checks_or_waits_and_names_the_next_step(versions, action, next_step, monkeypatch, capsys):
    control_plane, workers = versions
    desired = DesiredVersions(
        {"kubernetesVersion": control_plane}, {"kubernetesVersion": control_plane, "workersVersion": workers}
    )
    done = []
    monkeypatch.setattr(DesiredVersions, "from_state", lambda _: desired)
    monkeypatch.setattr(upgrade, "validate_version", lambda _, to: to)
    monkeypatch.setattr(upgrade_settings, "check", lambda *_: None)
    monkeypatch.setattr(upgrade, "read_node_versions", lambda *_: NodeVersions.from_nodes([]))
    for module, name in (
        (upgrade, "check_self_managed"),
        (component_upgrade, "await_first_step"),
        (component_upgrade, "await_machines"),
    ):
        monkeypatch.setattr(module, name, lambda *_, name=name: done.append(name))

    assert component_upgrade.run(SimpleNamespace(stack="prod", cluster="shop"), NEW) == 0
    assert done == [action]
    assert next_step in " ".join(capsys.readouterr().err.split())


def test_a_stack_file_refuses_another_clusters_name(capsys):
    assert main(["restore", "local", "--cluster", "shop"]) == 1
    assert (
        "--cluster shop: this option is not needed, because a stack file has only one cluster"
        in capsys.readouterr().err
    )
