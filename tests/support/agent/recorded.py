"""A control plane node without processes, and steps that only record their calls."""

from collections.abc import Callable
from pathlib import Path

from kube_ha.node.base.cloud import Instance
from kube_ha.node.base.machine import Peer, Role
from kube_ha.node.base.step import Context, Step
from kube_ha.node.healing.agent_status import Status, parse_status
from tests.support.agent.fixtures import context_of, document
from tests.support.agent.memory_cloud import MemoryCloud

MEMBERS = tuple(Peer(name=f"master-{i}", zone=f"zone-{i}", address=f"10.0.{i}.21") for i in (1, 2, 3))


class RecordingStep(Step):
    """A step that records its calls, with an error and a message that the test controls."""

    def __init__(self, name: str, calls: list[str]) -> None:
        # `name` is normally a class attribute. Here each instance is a different step.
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
    return context_of(document("master-1", MEMBERS, role=Role.MASTER), folder)


def only_master(folder: Path, cloud: Callable[[Instance], MemoryCloud] = MemoryCloud) -> Context:
    return context_of(document("master-1", MEMBERS[:1], role=Role.MASTER), folder, cloud)


def cloud_of(context: Context) -> MemoryCloud:
    assert isinstance(context.cloud, MemoryCloud)
    return context.cloud


def agent_status(**fields) -> Status:
    """Return another agent's status. Without `codes`, it is the status of a released agent."""
    usual = {"machine": "", "ready": True, "phase": "ready", "message": "healthy", "template": "old", "incarnation": ""}
    return parse_status(usual | fields)
