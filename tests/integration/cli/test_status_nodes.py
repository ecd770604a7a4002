"""`kube-ha status` starts kubectl only if its own request fails."""

import json

import pytest

from kube_ha.cli import kubectl as commands
from kube_ha.cli.kubectl import Kubectl
from kube_ha.cli.status.collect import read_api
from kube_ha.cli.status.model import Observations
from tests.support import api_server


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with api_server.running(tmp_path_factory.mktemp("cluster")) as server:
        server.kubectl.apply([{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "one"}}])
        yield server


def observe(file, monkeypatch):
    started, run, observed = [], commands.run, Observations("s", 0, {})
    monkeypatch.setattr(commands, "run", lambda name, *words, **rest: started.append(name) or run(name, *words, **rest))
    read_api(Kubectl(str(file)), observed)
    return [node["metadata"]["name"] for node in observed.nodes], observed.api_error, started


def test_a_healthy_api_needs_no_process(api, monkeypatch):
    assert observe(api.folder / "kubeconfig", monkeypatch) == (["one"], "", [])


def test_kubectl_runs_a_credential_plugin(api, monkeypatch):
    version = "client.authentication.k8s.io/v1"
    pair = {"clientCertificateData": "admin.crt", "clientKeyData": "admin.key"}
    status = {field: (api.folder / name).read_text() for field, name in pair.items()}
    (file := api.folder / "credential").write_text(
        json.dumps({"apiVersion": version, "kind": "ExecCredential", "status": status})
    )
    plugin = {"apiVersion": version, "command": "cat", "args": [str(file)], "interactiveMode": "Never"}
    assert observe(api.kubeconfig({"exec": plugin}), monkeypatch) == (["one"], "", ["kubectl"])


def test_kubectl_explains_a_refusal(api, monkeypatch):
    nodes, error, _ = observe(api.kubeconfig({"token": "wrong"}), monkeypatch)
    assert not nodes
    assert "You must be logged in" in error
