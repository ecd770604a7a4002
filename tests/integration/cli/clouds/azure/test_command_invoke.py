"""Tests of access to a private AKS API server through `az aks command invoke`."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from kube_ha.cli.access import connect, kubeconfig
from kube_ha.cli.base.engine import Engine
from kube_ha.cli.stack import up
from kube_ha.cli.stack.plan import Plan
from kube_ha.cli.upgrades import upgrade
from kube_ha.operations.base.refused import RefusedError
from kube_ha.policy.clusters import AKS
from kube_ha.settings.state.saved_settings import STACK
from tests.support.cli.azure.fixtures import SUBSCRIPTION, Az
from tests.support.cli.engines import DeployedEngine, resource
from tests.support.program.stacks import ROOT

CLUSTER_ARGS = f"--subscription {SUBSCRIPTION} --resource-group dev-aks1a2b --name dev-aks3c4d"
PRIVATE = "https://dev-aks.privatelink.invalid:443"
"""Endpoint under `.invalid`, which never resolves."""


class FakeAksEngine(DeployedEngine):
    """Fake engine for a deployed AKS stack."""

    repository = ROOT

    def __init__(self) -> None:
        identity = (
            f"/subscriptions/{SUBSCRIPTION}/resourceGroups/dev-aks1a2b/providers/Microsoft.ContainerService/"
            "managedClusters/dev-aks3c4d"
        )
        self.made = {"endpoint": PRIVATE}
        """Stack outputs in the Pulumi state."""
        super().__init__(
            {**resource(AKS, "dev-aks"), "id": identity}, {**resource(STACK, "dev-aks"), "outputs": self.made}
        )
        self.stack = "dev-aks"

    def outputs(self) -> dict[str, Any]:
        cluster = {"server": PRIVATE, "certificate-authority-data": ""}
        return {"kubeconfig": json.dumps({"clusters": [{"name": "dev-aks", "cluster": cluster}]}), "endpoint": PRIVATE}

    def select(self) -> None: ...


@pytest.fixture
def engine(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Any:
    for name in (
        "require_private_passphrase",
        "check.require_usable_account",
        "interrupted.release_lock",
        "key_generations.validate_rotation_step",
    ):
        monkeypatch.setattr(f"kube_ha.cli.stack.up.{name}", lambda engine: None)
    monkeypatch.setattr("kube_ha.cli.stack.up.check_policies", lambda engine: Plan())
    monkeypatch.setattr("kube_ha.cli.stack.up.kubeconfig_path", lambda stack: tmp_path / stack)
    monkeypatch.setattr(kubeconfig, "is_api_reachable", lambda *_: False)
    return FakeAksEngine()


def invoke_result(code: int, logs: str) -> str:
    """Return a shell line that prints the result of `az aks command invoke`."""
    return f"echo '{json.dumps({'exitCode': code, 'logs': logs, 'provisioningState': 'Succeeded'})}'"


@pytest.mark.parametrize("command", [up.up, connect.connect])
def test_up_and_connect_run_kubectl_through_azure_and_print_the_command(
    command: Callable[[Engine], int], engine: Engine, az: Az, capsys: pytest.CaptureFixture[str]
) -> None:
    az_calls = az(invoke_result(0, "aks-system-0   Ready"))
    assert command(engine) == 0
    assert az_calls() == [f"aks command invoke {CLUSTER_ARGS} --command kubectl get nodes --output json"]
    stderr = capsys.readouterr().err
    assert "aks-system-0   Ready" in stderr
    assert f"az aks command invoke {CLUSTER_ARGS} --command 'kubectl get pods --all-namespaces'" in stderr
    assert "export KUBECONFIG" not in stderr


@pytest.mark.parametrize(
    ("invoked", "expected"),
    [
        (None, "the Azure CLI is not installed. See https://"),
        ("echo 'Please run az login' >&2; exit 1", "`az aks command invoke` failed: Please run az login"),
        (invoke_result(1, "Forbidden"), "kubectl get nodes: Forbidden"),
    ],
)
def test_failed_invoke_is_a_warning_for_up_and_an_error_for_connect(
    invoked: str | None, expected: str, engine: Engine, az: Az, capsys: pytest.CaptureFixture[str]
) -> None:
    if invoked:
        az(invoked)
    assert up.up(engine) == 0
    assert f"the stack is deployed, but its private API is not reachable: {expected}" in capsys.readouterr().err
    with pytest.raises(RefusedError, match=expected.split(":", maxsplit=1)[0]):
        connect.connect(engine)


def test_upgrade_checks_run_through_azure(
    engine: Engine, az: Az, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    removed = 'apiserver_requested_deprecated_apis{group="a",removed_release="1.36",resource="c",version="b"} 1'
    logs = {"version": json.dumps({"gitVersion": "v1.35.2"}), "metrics": removed, "list": 'Warning: old\n{"items": []}'}
    for name, text in logs.items():
        (tmp_path / name).write_text(json.dumps({"exitCode": 0, "logs": text}))
    select_file = 'case "$*" in */version*) f=version;; */metrics*grep*) f=metrics;; *) f=list;; esac'
    az_calls = az(f"{select_file}; cat {tmp_path}/$f")
    monkeypatch.setattr(upgrade, "set_version", lambda *_: pytest.fail("the upgrade continued"))
    with pytest.raises(RefusedError, match=r"stack dev-aks was not changed and still runs 1\.35"):
        upgrade.upgrade_managed(engine, "1.36")
    assert any("kubectl get poddisruptionbudgets --all-namespaces --output=json" in call for call in az_calls())
    (tmp_path / "list").write_text(json.dumps({"exitCode": 0, "logs": '{"items": [{"meta'}))
    with pytest.raises(RefusedError, match="Azure truncated the output"):
        upgrade.upgrade_managed(engine, "1.36")
