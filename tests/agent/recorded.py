"""A control plane node without processes, and steps that only record what they are asked."""

from pathlib import Path

from kube_ha.node.agent.base.log import Log
from kube_ha.node.agent.cloud import Instance
from kube_ha.node.agent.step import Context, Paths, Step
from kube_ha.node.boot.machine import Peer, Role
from tests.agent.conftest import document
from tests.agent.memory_cloud import MemoryCloud
from tests.agent.processes import Processes

MEMBERS = tuple(Peer(name=f"master-{i}", zone=f"zone-{i}", address=f"10.0.{i}.21") for i in (1, 2, 3))


class Recorded(Step):
    """A step that does what the test says."""

    def __init__(self, name: str, calls: list[str]) -> None:
        # A step's name is its class's; here each instance is a step of its own.
        self.name = name  # type: ignore[misc]
        self.calls = calls
        self.error: Exception | None = None
        self.message: str | None = None

    def run(self, context: Context) -> None:
        self.calls.append(f"run {self.name}")
        if self.error is not None:
            raise self.error

    def tick(self, context: Context) -> str | None:
        self.calls.append(f"tick {self.name}")
        return self.message

    def leave(self, context: Context) -> None:
        self.calls.append(f"leave {self.name}")


def first_master(folder: Path) -> Context:
    instance = Instance("i-1", "masters", "master-1", "zone-1", "10.0.1.21", "old", "old")
    return Context(
        machine=document("master-1", MEMBERS, role=Role.MASTER), cloud=MemoryCloud(instance, {}, {}), instance=instance,
        log=Log(console=None), services=Processes(folder / "log"), paths=Paths(folder),
    )  # fmt: skip


def cloud_of(context: Context) -> MemoryCloud:
    assert isinstance(context.cloud, MemoryCloud)
    return context.cloud
