"""Instances that are more than records: somebody boots them and tells the emulator, again and again, how they are.

`POST /moto-api/machines` takes all that is true now, as `application/json`:

    {"running": ["i-1"], "targets": {"<ARN of a target group>": {"i-1": "healthy"}}}

and `null` once nobody boots them any more. Until somebody does, an instance is off as soon as EC2 says so, and every
target is healthy.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from moto.ec2.models import ec2_backends
from moto.ec2.models.instances import Instance
from moto.moto_api._internal.urls import url_paths

from kube_ha.offline.plugins.aws.corrections.replacing import correct

STATES: Final = frozenset({"initial", "healthy", "unhealthy"})


@dataclass(frozen=True)
class Report:
    """How things are."""

    running: frozenset[str]
    targets: Mapping[str, Mapping[str, str]]
    """Target group → instance → state; who is not in it has not been checked yet."""


class Booted:
    """The last report."""

    report: Report | None = None


def told(request: Any, url: str, headers: Any) -> tuple[int, dict[str, str], str]:
    """Take a report, as moto's server hands it over."""
    try:
        Booted.report = read(json.loads(request.data))
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        return 400, {}, f"{error!r}; accepted: null, or running (a list) and targets (group → instance → state)"
    finish()
    return 200, {}, ""


def read(given: Any) -> Report | None:
    """A report from its JSON."""
    if given is None:
        return None
    wrong = {state for group in given["targets"].values() for state in group.values()} - STATES
    if wrong:
        raise ValueError(f"targets: got {sorted(wrong)}; accepted: {', '.join(sorted(STATES))}")
    return Report(frozenset(given["running"]), given["targets"])


url_paths["{0}/moto-api/machines"] = told

terminate_record = Instance.terminate


@correct(Instance)
def terminate(self: Any) -> Any:
    """A machine shuts down first, and keeps its volumes and addresses until it is off. One that is gone stays gone."""
    if self._state.name == "terminated":
        return type(self._state)(self._state.name, self._state.code)
    if not runs(self):
        return terminate_record(self)
    before = type(self._state)(self._state.name, self._state.code)
    self._state.name, self._state.code = "shutting-down", 32
    return before


def runs(instance: Any) -> bool:
    """Whether there is a machine behind an instance."""
    return Booted.report is not None and instance.id in Booted.report.running


def finish() -> None:
    """Terminate what was shutting down and is off."""
    for account in list(ec2_backends.values()):
        for backend in list(account.values()):
            for instance in backend.all_instances():
                if instance.state == "shutting-down" and not runs(instance):
                    terminate_record(instance)
