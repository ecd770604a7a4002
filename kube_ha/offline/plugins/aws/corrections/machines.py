"""Links the emulator's instance records to machines that really run.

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

from kube_ha.offline.plugins.aws.corrections.replacing import correct

STATES: Final = frozenset({"initial", "healthy", "unhealthy"})


@dataclass(frozen=True)
class Report:
    running: frozenset[str]
    targets: Mapping[str, Mapping[str, str]]
    """Health state by target group and instance. A missing instance has not been checked yet."""


class Booted:
    report: Report | None = None


def told(request: Any, url: str, headers: Any) -> tuple[int, dict[str, str], str]:
    """Handle a POST request with a report. The signature is that of a moto URL handler."""
    try:
        Booted.report = read(json.loads(request.data))
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        return (
            400,
            {},
            f"invalid report: {error!r}; expected null, or `running` (a list) and `targets` (state by target"
            " group and instance)",
        )
    finish()
    return 200, {}, ""


def read(given: Any) -> Report | None:
    if given is None:
        return None
    invalid = {state for group in given["targets"].values() for state in group.values()} - STATES
    if invalid:
        raise ValueError(f"targets: got {sorted(invalid)}; accepted: {', '.join(sorted(STATES))}")
    return Report(frozenset(given["running"]), given["targets"])


url_paths["{0}/moto-api/machines"] = told

terminate_record = Instance.terminate


@correct(Instance)
def terminate(self: Any) -> Any:
    """Keep an instance in `shutting-down`, with its volumes and addresses, until its machine has stopped.

    An instance that is already terminated does not change.
    """
    if self._state.name == "terminated":
        return type(self._state)(self._state.name, self._state.code)
    if not runs(self):
        return terminate_record(self)
    before = type(self._state)(self._state.name, self._state.code)
    self._state.name, self._state.code = "shutting-down", 32
    return before


def runs(instance: Any) -> bool:
    return Booted.report is not None and instance.id in Booted.report.running


def finish() -> None:
    """Terminate the instances in `shutting-down` whose machines have stopped."""
    for account in list(ec2_backends.values()):
        for backend in list(account.values()):
            for instance in backend.all_instances():
                if instance.state == "shutting-down" and not runs(instance):
                    terminate_record(instance)
