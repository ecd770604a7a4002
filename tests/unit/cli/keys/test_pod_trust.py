"""Tests of the wait for the CA bundle of pods, and of finding workers that have an old bundle."""

from base64 import b64encode
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest
import yaml

from kube_ha.cli.keys.pod_trust import wait_for_ca_bundle, workers_with_old_bundle
from kube_ha.operations.base.kubectl import Kubectl
from kube_ha.operations.base.refused import RefusedError
from kube_ha.operations.keys import pod_trust
from tests.support.agent.cas import generate_ca

FIRST, SECOND = (generate_ca("kubernetes")[0] for _ in range(2))
BOTH = FIRST + SECOND
EARLY, PUBLISHED, LATE = (f"2026-03-01T10:00:{second}Z" for second in ("00", "30", "45"))


def config_map(namespace: str, certificates: str, written: str = PUBLISHED) -> dict[str, Any]:
    """Return a ConfigMap that the controller manager published and kubectl modified later."""
    fields = [{"manager": pod_trust.PUBLISHER, "time": written}, {"manager": "kubectl", "time": LATE}]
    metadata = {"namespace": namespace, "creationTimestamp": EARLY, "managedFields": fields}
    return {"metadata": metadata, "data": {"ca.crt": certificates}}


class Cluster:
    """Fake kubectl results, and a clock that only `sleep` advances."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.config_maps = [config_map("kube-system", BOTH), config_map("shop", BOTH)]
        self.nodes: list[dict[str, Any]] = []
        self.slept = 0
        monkeypatch.setattr("kube_ha.cli.access.api_access.is_local", lambda _: True)  # the API needs no tunnel
        monkeypatch.setattr(Kubectl, "get", lambda _, kind, *more: {"items": self.answer(kind, *more)})
        clock = SimpleNamespace(monotonic=lambda: float(self.slept), sleep=self.sleep)
        monkeypatch.setattr(pod_trust, "time", clock)

    def answer(self, kind: str, *flags: str) -> list[dict[str, Any]]:
        if kind == "configmaps":
            assert "--show-managed-fields" in flags, "kubectl hides managed fields by default"
        return {"configmaps": self.config_maps, "nodes": self.nodes}[kind]

    def sleep(self, seconds: float) -> None:
        self.slept += int(seconds)

    @property
    def engine(self) -> Any:
        """Fake engine whose kubeconfig trusts both CAs."""
        authorities = b64encode(BOTH.encode()).decode()
        cluster = {"server": "https://api.example:6443", "certificate-authority-data": authorities}
        text = yaml.safe_dump({"clusters": [{"cluster": cluster}]})
        return SimpleNamespace(stack="s", resources=lambda: [{"type": "a"}], outputs=lambda: {"kubeconfig": text})


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Cluster:
    return Cluster(monkeypatch)


def test_wait_continues_until_every_namespace_has_the_bundle(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster.config_maps[1] = config_map("shop", FIRST)

    def sleep(_: float) -> None:
        cluster.slept += 1
        if cluster.slept == 3:
            cluster.config_maps[1] = config_map("shop", SECOND + FIRST)

    monkeypatch.setattr("kube_ha.operations.keys.pod_trust.time.sleep", sleep)
    wait_for_ca_bundle(cluster.engine)
    assert cluster.slept == 3


def test_api_error_is_retried(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    answers = [RefusedError("kubectl: connection refused"), {"items": cluster.config_maps}]
    monkeypatch.setattr(Kubectl, "get", Mock(side_effect=answers))
    wait_for_ca_bundle(cluster.engine)
    assert cluster.slept == pod_trust.POLL_SECONDS


def test_timeout_names_the_namespace_and_the_controller_manager(cluster: Cluster) -> None:
    cluster.config_maps[1] = config_map("shop", FIRST)
    with pytest.raises(
        RefusedError,
        match=r"differs from the stack's CA bundle after 300 s \(.*: shop\)\. .* kube-controller-manager`$",
    ):
        wait_for_ca_bundle(cluster.engine)


def test_workers_that_joined_up_to_the_publish_second_are_listed(cluster: Cluster) -> None:
    cluster.nodes = [worker_node("worker-3", LATE), worker_node("worker-2", PUBLISHED), worker_node("worker-1", EARLY)]
    assert workers_with_old_bundle(cluster.engine) == ["worker-1", "worker-2"]


def test_all_workers_are_listed_when_the_publish_time_is_unknown(cluster: Cluster) -> None:
    for manifest in cluster.config_maps:
        del manifest["metadata"]["managedFields"]
    cluster.nodes = [worker_node("worker-1", LATE)]
    assert workers_with_old_bundle(cluster.engine) == ["worker-1"]


def worker_node(name: str, joined: str) -> dict[str, Any]:
    return {"metadata": {"name": name, "creationTimestamp": joined}}
