"""Fake stacks for upgrade tests. Their simulated nodes follow the configured Kubernetes version."""

import json
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Final

import pytest

from kube_ha.cli.base import configuration
from kube_ha.cli.upgrades import upgrade, upgrade_rollout, upgrade_state
from kube_ha.node.kubernetes.api.nodes import CONTROL_PLANE
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.releases import RELEASES
from kube_ha.settings.stack import load
from kube_ha.settings.versions import kubernetes_version as versions
from kube_ha.toolchain.downloads import fetcher, published

NEWEST: Final = RELEASES[0].kubernetes
OLDER: Final = next(one.kubernetes for one in RELEASES if one.minor != RELEASES[0].minor)
MASTERS: Final = ("master-1", "master-2", "master-3")
WORKER: Final = "worker-general-1"


def node(name: str, version: str, *, ready: bool = True) -> dict[str, Any]:
    labels = {GROUP_LABEL: "general"} if name == WORKER else {CONTROL_PLANE: ""}
    conditions = [{"type": "Ready", "status": str(ready), "message": "its kubelet is silent"}]
    status = {"conditions": conditions, "nodeInfo": {"kubeletVersion": f"v{version}"}}
    return {"metadata": {"name": name, "labels": labels}, "status": status}


class FakeStack:
    """Fake stack that uses the program's version rules and replaces one machine at each poll of the nodes."""

    stack = "s"
    repository = Path()

    def __init__(self, version: str, *, cloud: str = "aws") -> None:
        region = {"region": "eu-west-1", "waitForMachines": "false"} if cloud == "aws" else {}
        self.config = {"cloud": cloud, "scenario": "production", "workers": json.dumps([{"name": "general"}]), **region}
        self.before: dict[str, Any] = {"cloud": "local", "controlPlane": "self-managed", "kubernetesVersion": version}
        self.declaration = version
        self.nodes = {name: node(name, version) for name in (*MASTERS, WORKER)}
        self.stuck = ""
        self.env: dict[str, str] = {}
        self.seen: list[tuple[set[str], set[str]]] = []
        """Versions of the API servers and of the worker's kubelet at each poll."""

    def resources(self) -> list[dict[str, Any]]:
        plane = {
            "kubernetesVersion": self.declaration,
            "controlPlane": self.config.get("controlPlane", "self-managed"),
            "masters": [{"name": name} for name in MASTERS],
        }
        return [
            {"type": "kube-ha:aws:ControlPlane", "inputs": plane},
            {"type": "pulumi:index:Stash", "outputs": {"input": self.before}},
        ]

    def read(self, *arguments: str) -> str:
        assert arguments[:3] == ("config", "set", "kube-ha:kubernetesVersion")
        self.config["kubernetesVersion"] = arguments[3]
        return ""

    def up(self) -> int:
        settings = load({f"kube-ha:{key}": value for key, value in self.config.items()})
        assert versions.version_change_error(settings.kubernetes_version, self.before, managed=False) is None
        to_deploy = versions.versions_to_deploy(settings, self.before)
        self.declaration = to_deploy.control_plane
        self.before = {**self.before, **versions.versions_to_save(to_deploy, self.before)}
        return 0

    def get(self, what: str, *_: str) -> dict[str, Any]:
        assert what == "nodes"
        nodes = list(self.nodes.values())
        running = {item["metadata"]["name"]: item["status"]["nodeInfo"]["kubeletVersion"] for item in nodes}
        self.seen.append(({running[name] for name in MASTERS}, {running[WORKER]}))
        desired = {
            **dict.fromkeys(MASTERS, self.declaration),
            WORKER: self.before.get("workersVersion", self.declaration),
        }
        outdated = [name for name, version in running.items() if version != f"v{desired[name]}"]
        if "waitForMachines" not in self.config and running[WORKER] > f"v{desired[WORKER]}":
            # An update that waits downgrades the workers first. The long group `upgrade` tests that on machines.
            outdated = [WORKER]
        if outdated and outdated[0] != self.stuck:
            self.nodes[outdated[0]] = node(outdated[0], desired[outdated[0]])
        return {"items": nodes}


@pytest.fixture
def no_machines(monkeypatch: pytest.MonkeyPatch) -> None:
    """Use the fake stack as both the API client and `up`, with a clock that only `sleep` advances."""
    for module in (upgrade, upgrade_rollout, upgrade_state):
        monkeypatch.setattr(module, "admin_kubectl", nullcontext)
    monkeypatch.setattr(upgrade, "check_self_managed", lambda *_: None)
    monkeypatch.setattr(upgrade, "take_verified_snapshot", lambda engine: engine.seen.clear())
    monkeypatch.setattr(upgrade_rollout, "up", lambda engine: engine.up())
    monkeypatch.setattr(upgrade_rollout, "application_results", lambda _: ())
    monkeypatch.setattr(configuration, "read_namespace", lambda engine, _: engine.config)
    monkeypatch.setenv(fetcher.OFFLINE, "1")
    monkeypatch.setattr(published, "go_versions", lambda module, _: [])
    clock = SimpleNamespace(now=0.0)

    def sleep(seconds: float) -> None:
        clock.now += seconds

    monkeypatch.setattr("time.monotonic", lambda: clock.now)
    monkeypatch.setattr("time.sleep", sleep)


class FakeManagedStack(FakeStack):
    """Fake stack with a managed control plane."""

    def __init__(self) -> None:
        super().__init__("1.35")
        self.cluster = self.stack
        self.config = {"cloud": "aws", "scenario": "production", "region": "eu-west-1", "controlPlane": "managed"}

    def run(self, *_: str) -> str:
        return json.dumps({"gitVersion": "v1.35.3-eks-3025e55"})

    def up(self) -> int:
        self.declaration = self.config["kubernetesVersion"]
        return 0
