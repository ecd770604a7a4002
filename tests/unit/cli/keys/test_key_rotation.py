"""Tests that `kube-ha rotate-keys` takes no step that would invalidate tokens or cached public keys still in use."""

import base64
import json
from contextlib import nullcontext
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from kube_ha.cli.keys import key_generations, key_rotation
from kube_ha.cli.keys.key_rotation import ServiceKeyRotation
from kube_ha.node.base.common_objects import read_encrypted
from kube_ha.node.etcd.record import Encrypted, Keys, RestoreOrder
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.object_store import ClusterStorage
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.keys import reencryption
from kube_ha.settings.authorities import AuthoritySettings
from tests.support.agent.memory_cloud import MemoryCloud
from tests.support.program.ca_rotation import step

ENGINE: Any = None


def ago(minutes: float) -> str:
    return (datetime.now(UTC) - timedelta(minutes=minutes)).isoformat()


def pod(name: str, created: float, started: float, *, token: bool = True) -> dict[str, Any]:
    """Return a pod. The arguments are the minutes since its creation and since its container started."""
    sources: list[dict[str, Any]] = [{"serviceAccountToken": {}}] if token else [{"configMap": {}}]
    return {
        "metadata": {"namespace": "shop", "name": name, "creationTimestamp": ago(created)},
        "spec": {"volumes": [{"emptyDir": {}}, {"projected": {"sources": sources}}]},
        "status": {"containerStatuses": [{"state": {"running": {"startedAt": ago(started)}}}]},
    }


def token(key: str) -> str:
    return base64.urlsafe_b64encode(json.dumps({"kid": key}).encode()).decode().rstrip("=") + ".claims.signature"


class Cluster:
    """Fake kubectl results for a cluster whose newest API server started two hours ago."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.servers = [pod("kube-apiserver-1", 9999, 150), pod("kube-apiserver-2", 9999, 120)]
        self.pods: list[Any] = []
        self.secrets: list[Any] = []
        self.rewritten = 0
        monkeypatch.setattr(key_rotation, "admin_kubectl", lambda _: nullcontext(Kubectl("none")))
        monkeypatch.setattr(Kubectl, "get", lambda _, kind, *more: {"items": self.found(kind, *more)})
        monkeypatch.setattr(Kubectl, "run", lambda *_: token("new"))
        monkeypatch.setattr(reencryption, "reencrypt_secrets", self.rewrite)

    def found(self, kind: str, *more: str) -> list[Any]:
        if kind == "secrets":
            return self.secrets
        return self.servers if "--selector=component=kube-apiserver" in more else self.pods

    def rewrite(self, _: Kubectl) -> None:
        self.rewritten += 1

    def keep(self, name: str, key: str) -> None:
        data = {"token": base64.b64encode(token(key).encode()).decode()}
        self.secrets.append({"metadata": {"namespace": "ci", "name": name}, "data": data})


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Cluster:
    return Cluster(monkeypatch)


@pytest.mark.parametrize("number", [1, 2])
def test_next_step_waits_for_tokens_and_cached_keys_to_expire(
    cluster: Cluster, number: int, capsys: pytest.CaptureFixture[str]
) -> None:
    ServiceKeyRotation().check_next_step(ENGINE, step(number))
    cluster.servers.append(pod("kube-apiserver-3", 9999, 59))
    with pytest.raises(
        RefusedError, match=r"Until \d\d:\d\d:\d\d, clients .*\. Run this command again after .* add --now"
    ):
        ServiceKeyRotation().check_next_step(ENGINE, step(number))
    ServiceKeyRotation(at_once=True).check_next_step(ENGINE, step(number))
    assert "continuing because of --now: it is too early" in capsys.readouterr().err


def test_first_step_does_not_wait(cluster: Cluster) -> None:
    cluster.servers = [pod("kube-apiserver-1", 1, 1)]
    ServiceKeyRotation().check_next_step(ENGINE, step(0))


def test_secret_with_an_old_token_blocks_removal_of_the_old_key(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.keep("deployer", "old")
    cluster.keep("renewed", "new")
    cluster.secrets.append({"metadata": {"namespace": "ci", "name": "not-filled-yet"}})
    ServiceKeyRotation().check_next_step(ENGINE, step(1))
    with pytest.raises(
        RefusedError,
        match=r"^these Secrets hold tokens from the old signing key \(generation 1\): ci/deployer\. Delete",
    ):
        ServiceKeyRotation().check_next_step(ENGINE, step(2))
    ServiceKeyRotation(at_once=True).check_next_step(ENGINE, step(2))
    assert (
        "--now: these Secrets hold tokens from the old signing key (generation 1): ci/deployer"
        in capsys.readouterr().err
    )


def test_pods_that_may_hold_an_old_token_are_listed(cluster: Cluster, capsys: pytest.CaptureFixture[str]) -> None:
    cluster.pods = [
        pod("of-before", 600, 600),
        pod("whose-container-had-an-old-file", 600, 90),
        pod("whose-container-read-a-new-one", 600, 30),
        pod("without-a-token", 600, 600, token=False),
        pod("made-since", 119, 119),
    ]
    ServiceKeyRotation().check_next_step(ENGINE, step(2))
    stderr = capsys.readouterr().err
    assert "2 pod(s) started before the signing key changed" in stderr
    assert "may still use an old token: shop/of-before, shop/whose-container-had-an-old-file\n" in stderr


@pytest.mark.parametrize(("number", "rewritten"), [(0, 0), (1, 0), (2, 1), (3, 1)])
def test_secrets_are_reencrypted_before_key_removal_and_after_a_restore(
    cluster: Cluster, number: int, rewritten: int
) -> None:
    store: Any = MemoryCloud(ENGINE, {}, {})
    storage = ClusterStorage("u", store)
    ServiceKeyRotation().finish_step(ENGINE, storage, step(number))
    assert cluster.rewritten == rewritten
    assert read_encrypted(store, "u") == (Encrypted(key="key2", generation=0) if rewritten else None)
    order = RestoreOrder(generation=2, token="t", members={"m": "https://m"}, snapshot="s", sha256="0")  # noqa: S106
    store.put(Keys("u").restore, order.encode())
    assert read_encrypted(store, "u") is None
    ServiceKeyRotation().finish_step(ENGINE, storage, step(number))
    assert read_encrypted(store, "u") == (Encrypted(key="key2", generation=2) if rewritten else None)


def test_interrupted_reencryption_is_not_recorded_as_complete(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reencryption, "reencrypt_secrets", Mock(side_effect=KeyboardInterrupt))
    store: Any = MemoryCloud(ENGINE, {}, {})
    with pytest.raises(KeyboardInterrupt):
        ServiceKeyRotation().finish_step(ENGINE, ClusterStorage("u", store), step(2))
    assert read_encrypted(store, "u") is None


def test_up_refuses_to_skip_a_key_rotation_step(monkeypatch: pytest.MonkeyPatch) -> None:
    plane = {"controlPlane": "self-managed", "authorities": {"signing": 2, "trusted": [2]}}
    resources = [{"type": "kube-ha:local:ControlPlane", "inputs": plane}]
    engine: Any = SimpleNamespace(stack="s", resources=lambda: resources)
    stderr = {"cloud": "local", "scenario": "production", "authorities": '{"signing": 2, "trusted": [2]}'}
    monkeypatch.setattr("kube_ha.cli.base.configuration.read_namespace", lambda *_: stderr)
    key_generations.validate_rotation_step(engine)
    stderr["keys"] = json.dumps({"signing": 2, "trusted": [1, 2]})
    with pytest.raises(
        RefusedError,
        match=r"^cannot change the setting kube-ha:keys: .* asks for signing with generation 2, .*"
        r" `kube-ha rotate-keys --stack s` to perform",
    ):
        key_generations.validate_rotation_step(engine)
    assert key_generations.SERVICE_KEYS.from_record(plane) == AuthoritySettings()
