"""A fake Pulumi engine, and helpers for stack resources and check findings."""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

from kube_ha.operations.base.finding import Finding, Kind


def resource(kind: str, name: str, /, *, protect: bool = False, kept: bool = False, **outputs: Any) -> dict[str, Any]:
    identity = {"type": kind, "urn": f"urn:pulumi:local::kube-ha::{kind}::{name}", "id": f"{name}-id"}
    return {**identity, "protect": protect, "retainOnDelete": kept, "outputs": outputs}


def finding_texts(found: Iterable[Finding], kind: Kind) -> list[str]:
    """Return the texts of the findings of one kind."""
    return [finding.text for finding in found if finding.kind is kind]


LOCAL_RESOURCES = [
    resource("pulumi:pulumi:Stack", "kube-ha-local"),
    resource("kube-ha:local:ControlPlane", "local"),
    resource("tls:index/privateKey:PrivateKey", "etcd-peer-ca", protect=True),
    resource("local:index:Volume", "master-1", protect=True),
    resource("local:index:Bucket", "snapshots"),
    resource("local:index:MachineGroup", "master-1"),
    resource("local:index:Readiness", "local", protect=True),
]


class DeployedEngine:
    """Fake engine for a deployed stack. It records the commands that it receives."""

    repository = Path()

    def __init__(self, *resources: dict[str, Any]) -> None:
        self.stack = "prod-aws"
        self.env = {"PULUMI_BACKEND_URL": "file:///nowhere"}
        self.found = list(resources)
        self.commands: list[str] = []

    @property
    def cluster(self) -> str:
        return self.stack

    def resources(self) -> list[dict[str, Any]]:
        return self.found

    def pending(self) -> list[dict[str, Any]]:
        return []

    def read(self, *arguments: str) -> str:
        self.commands.append(" ".join(arguments[:2]))
        return ""

    def run(self, *arguments: str) -> None:
        self.commands.append(arguments[0])
