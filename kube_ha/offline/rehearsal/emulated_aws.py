"""The common part of all rehearsals on an emulated AWS."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from kube_ha.offline.plugins.aws.connection import Aws
from kube_ha.offline.rehearsal import coverage
from kube_ha.offline.rehearsal.scene import Ways
from kube_ha.settings.stack import Settings


class EmulatedAws:
    """The part of `kube_ha.offline.rehearsal.scene.Scene` that does not depend on who runs the control plane."""

    def __init__(self, aws: Aws, environment: Mapping[str, str], settings: Settings, log: Path) -> None:
        self.aws, self.environment = aws, environment
        self.settings, self.errors = settings, log

    def take_away(self) -> str:
        alarms = self.aws("cloudwatch", "describe_alarms")["MetricAlarms"]
        taken = str(next(alarm["AlarmName"] for alarm in alarms if alarm["AlarmName"]))
        self.aws("cloudwatch", "delete_alarms", AlarmNames=[taken])
        return taken

    def checked(self, resources: Sequence[Mapping[str, object]]) -> Ways:
        return coverage.checked(resources)

    def log(self) -> str:
        """How a request ended that the emulator stumbled over."""
        _, stumbled, trace = self.errors.read_text().rpartition("Traceback (most recent call last)")
        # The frames of its web server come first, and requests that went well follow the error.
        lines = trace.splitlines()[1:]
        error = next((number for number, line in enumerate(lines) if not line.startswith(" ")), len(lines))
        return "\n".join(["", "the emulator itself:", *lines[: error + 1][-12:]]) if stumbled else ""
