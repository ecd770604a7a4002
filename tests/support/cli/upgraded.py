"""Stacks whose machines follow the version of Kubernetes that they are told, without any machine."""

import json
from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any, Final

import pytest

from kube_ha.cli import configuration, upgrade, upgrade_rollout, upgrade_state
from kube_ha.node.agent.kubernetes.nodes import CONTROL_PLANE
from kube_ha.node.kubernetes.kubelet import GROUP_LABEL
from kube_ha.releases import RELEASES
from kube_ha.settings import kubernetes_version as versions
from kube_ha.settings.stack import load

NEWEST: Final = RELEASES[0].kubernetes
OLDER: Final = next(one.kubernetes for one in RELEASES if one.minor != RELEASES[0].minor)
MASTERS: Final = ("master-1", "master-2", "master-3")
WORKER: Final = "worker-general-1"


def node(name: str, version: str, *, ready: bool = True) -> dict[str, Any]:
    labels = {GROUP_LABEL: "general"} if name == WORKER else {CONTROL_PLANE: ""}
    conditions = [{"type": "Ready", "status": str(ready), "message": "its kubelet is silent"}]
    status = {"conditions": conditions, "nodeInfo": {"kubeletVersion": f"v{version}"}}
    return {"metadata": {"name": name, "labels": labels}, "status": status}


class Stack:
    """A stack that replaces a machine at each look, by the rules of its program."""

    stack = "s"

    def __init__(self, version: str, *, cloud: str = "aws") -> None:
        region = {"region": "eu-west-1"} if cloud == "aws" else {}
        self.config = {"cloud": cloud, "scenario": "production", "workers": json.dumps([{"name": "general"}]), **region}
        self.before: dict[str, Any] = {"kubernetesVersion": version}
        self.declaration = version
        self.nodes = {name: node(name, version) for name in (*MASTERS, WORKER)}
        self.stuck = ""
        self.env: dict[str, str] = {}
        self.seen: list[tuple[set[str], set[str]]] = []
        """Versions of API servers and of the worker's kubelet, at each look."""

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
        given = versions.versions_to_deploy(settings, self.before)
        self.declaration = given.control_plane
        self.before = {**self.before, **versions.versions_to_save(given, self.before)}
        return 0

    def get(self, what: str, *_: str) -> dict[str, Any]:
        assert what == "nodes"
        found = list(self.nodes.values())
        running = {one["metadata"]["name"]: one["status"]["nodeInfo"]["kubeletVersion"] for one in found}
        self.seen.append(({running[name] for name in MASTERS}, {running[WORKER]}))
        told = {**dict.fromkeys(MASTERS, self.declaration), WORKER: self.before.get("workersVersion", self.declaration)}
        late = [name for name, version in running.items() if version != f"v{told[name]}"]
        if late and late[0] != self.stuck:
            self.nodes[late[0]] = node(late[0], told[late[0]])
        return {"items": found}


@pytest.fixture
def no_machines(monkeypatch: pytest.MonkeyPatch) -> None:
    """The stack is its own API and its own `up`; only sleeping moves the clock."""
    for module in (upgrade, upgrade_rollout, upgrade_state):
        monkeypatch.setattr(module, "administrator", nullcontext)
    monkeypatch.setattr(upgrade, "check_self_managed", lambda *_: None)
    monkeypatch.setattr(upgrade, "take_verified_snapshot", lambda engine: engine.seen.clear())
    monkeypatch.setattr(upgrade_rollout, "up", lambda engine: engine.up())
    monkeypatch.setattr(configuration, "read_namespace", lambda engine, _: engine.config)
    clock = SimpleNamespace(now=0.0)

    def sleep(seconds: float) -> None:
        clock.now += seconds

    monkeypatch.setattr("time.monotonic", lambda: clock.now)
    monkeypatch.setattr("time.sleep", sleep)


class Managed(Stack):
    """One whose control plane is the cloud's."""

    def __init__(self) -> None:
        super().__init__("1.35")
        self.cluster = self.stack
        self.config = {"cloud": "aws", "scenario": "production", "region": "eu-west-1", "controlPlane": "managed"}

    def run(self, *_: str) -> str:
        return json.dumps({"gitVersion": "v1.35.3-eks-3025e55"})

    def up(self) -> int:
        self.declaration = self.config["kubernetesVersion"]
        return 0
