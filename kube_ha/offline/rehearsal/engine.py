"""The real engine, asked to do one thing and to say in events what it did."""

import json
import time
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from kube_ha.cli import engine as cli
from kube_ha.offline.rehearsal import environment
from kube_ha.offline.rehearsal.project import Project


@dataclass(frozen=True)
class Operation:
    """The engine's operation on a resource: `create`, `update`, `replace`, `delete`, `same`, `refresh`."""

    kind: str
    type: str
    name: str
    changed: tuple[str, ...] = ()
    """Properties."""


@dataclass(frozen=True)
class Outcome:
    """How a command ended."""

    command: str
    ok: bool
    seconds: float
    operations: tuple[Operation, ...]
    output: str = field(repr=False)

    @property
    def counts(self) -> Counter[str]:
        """Operations by kind; what stays as it is is not counted."""
        return Counter(operation.kind for operation in self.operations if operation.kind != "same")

    def of(self, kind: str) -> list[Operation]:
        return [operation for operation in self.operations if operation.kind == kind]


class Engine(cli.Engine):
    """The CLI on a rehearsal's project."""

    def __init__(self, project: Project, cloud: Mapping[str, str]) -> None:
        super().__init__(project.stack, project.folder)
        self.project = project
        self.env = environment.whole(project.home, project.state, cloud)
        self.select()

    def operate(self, command: str, *arguments: str) -> Outcome:
        """`up`, `refresh` or `destroy`."""
        events = self.project.folder / "events.json"
        events.unlink(missing_ok=True)
        options = ("--yes", "--suppress-progress", "--stack", self.stack, "--event-log", str(events))
        begun = time.monotonic()
        done = self.told(command, *options, *arguments)
        return Outcome(
            command=f"pulumi {command}",
            ok=done.returncode == 0,
            seconds=time.monotonic() - begun,
            operations=tuple(operations(events)),
            output=done.stdout + done.stderr,
        )

    def resources(self) -> list[dict[str, Any]]:
        """Exported anew each time: other processes change a rehearsal's state too."""
        self._deployment = None
        return super().resources()


def operations(events: Path) -> list[Operation]:
    """The operations in an event log, one entry per resource."""
    if not events.exists():
        return []
    found = []
    for line in events.read_text().splitlines():
        event = json.loads(line)
        meta = (event.get("resOutputsEvent") or event.get("resourcePreEvent") or {}).get("metadata")
        if not meta or ("resourcePreEvent" in event and not meta["op"].startswith(("replace", "same"))):
            continue
        if "resourcePreEvent" in event and meta["op"] == "same":
            continue
        found.append(
            Operation(meta["op"], meta["type"], meta["urn"].rsplit("::", 1)[1], tuple(meta.get("diffs") or ()))
        )
    return found
