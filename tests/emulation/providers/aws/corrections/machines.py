"""Link the emulator's instance records to machines that really run.

The process that boots the machines regularly posts their full state to `/moto-api/machines` as `application/json`:

    {"running": ["i-1"], "targets": {"<ARN of a target group>": {"i-1": "healthy"}}}

The process posts `null` when it stops. Without a report, instances terminate at once and every target is healthy.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from moto.ec2.models import ec2_backends
from moto.ec2.models.instances import Instance
from moto.moto_api._internal.urls import url_paths

from tests.emulation.providers.aws.corrections.patching import replace_method

STATES: Final = frozenset({"initial", "healthy", "unhealthy"})


@dataclass(frozen=True)
class Report:
    running: frozenset[str]
    targets: Mapping[str, Mapping[str, str]]
    """Health state by target group and instance. A missing instance has not been checked yet."""


class LatestReport:
    report: Report | None = None


def handle_report(request: Any, url: str, headers: Any) -> tuple[int, dict[str, str], str]:
    """Handle a POST request with a report. The signature is that of a moto URL handler."""
    try:
        LatestReport.report = parse_report(json.loads(request.data))
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        return (
            400,
            {},
            f"invalid report: {error!r}; expected null, or `running` (a list) and `targets` (state by target"
            " group and instance)",
        )
    finish_terminations()
    return 200, {}, ""


def parse_report(document: Any) -> Report | None:
    if document is None:
        return None
    invalid = {state for group in document["targets"].values() for state in group.values()} - STATES
    if invalid:
        raise ValueError(f"targets: got {sorted(invalid)}; accepted: {', '.join(sorted(STATES))}")
    return Report(frozenset(document["running"]), document["targets"])


url_paths["{0}/moto-api/machines"] = handle_report

original_terminate = Instance.terminate


@replace_method(Instance)
def terminate(self: Any) -> Any:
    """Keep an instance in `shutting-down`, with its volumes and addresses, until its machine has stopped.

    An instance that is already terminated does not change.
    """
    if self._state.name == "terminated":
        return type(self._state)(self._state.name, self._state.code)
    if not has_running_machine(self):
        return original_terminate(self)
    before = type(self._state)(self._state.name, self._state.code)
    self._state.name, self._state.code = "shutting-down", 32
    return before


def has_running_machine(instance: Any) -> bool:
    return LatestReport.report is not None and instance.id in LatestReport.report.running


def finish_terminations() -> None:
    for account in list(ec2_backends.values()):
        for backend in list(account.values()):
            for instance in backend.all_instances():
                if instance.state == "shutting-down" and not has_running_machine(instance):
                    original_terminate(instance)
