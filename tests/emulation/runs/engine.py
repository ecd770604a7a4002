"""Run Pulumi operations for an emulated run and read their results from the event log."""

import json
import time
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from kube_ha.cli import engine as cli
from tests.emulation.runs import environment
from tests.emulation.runs.project import Project


@dataclass(frozen=True)
class Operation:
    """An operation on one resource: `create`, `update`, `replace`, `delete`, `same` or `refresh`."""

    kind: str
    type: str
    name: str
    changed: tuple[str, ...] = ()


@dataclass(frozen=True)
class Outcome:
    command: str
    ok: bool
    seconds: float
    operations: tuple[Operation, ...]
    output: str = field(repr=False)

    @property
    def counts(self) -> Counter[str]:
        """Number of operations of each kind, without unchanged resources."""
        return Counter(operation.kind for operation in self.operations if operation.kind != "same")

    def of(self, kind: str) -> list[Operation]:
        return [operation for operation in self.operations if operation.kind == kind]


class Engine(cli.Engine):
    def __init__(self, project: Project, cloud: Mapping[str, str]) -> None:
        super().__init__(project.stack, project.folder)
        self.project = project
        self.env = environment.full_environment(project.home, project.state, cloud)
        self.select()

    def operate(self, command: str, *arguments: str) -> Outcome:
        """Run `pulumi up`, `pulumi refresh` or `pulumi destroy`."""
        events = self.project.folder / "events.json"
        events.unlink(missing_ok=True)
        options = ("--yes", "--suppress-progress", "--stack", self.stack, "--event-log", str(events))
        started = time.monotonic()
        result = self.capture(command, *options, *arguments)
        return Outcome(
            command=f"pulumi {command}",
            ok=result.returncode == 0,
            seconds=time.monotonic() - started,
            operations=tuple(operations(events)),
            output=result.stdout + result.stderr,
        )

    def resources(self) -> list[dict[str, Any]]:
        """Export the state on every call, because other processes also change it."""
        self._deployment = None
        return super().resources()


def operations(events: Path) -> list[Operation]:
    if not events.exists():
        return []
    parsed = []
    for line in events.read_text().splitlines():
        event = json.loads(line)
        meta = (event.get("resOutputsEvent") or event.get("resourcePreEvent") or {}).get("metadata")
        if not meta or ("resourcePreEvent" in event and not meta["op"].startswith(("replace", "same"))):
            continue
        if "resourcePreEvent" in event and meta["op"] == "same":
            continue
        parsed.append(
            Operation(meta["op"], meta["type"], meta["urn"].rsplit("::", 1)[1], tuple(meta.get("diffs") or ()))
        )
    return parsed
