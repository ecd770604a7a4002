"""Find the leader election Leases that the controller manager and the scheduler use with the user's settings."""

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from kube_ha.node.configuration import Component, Configuration, Part, document_name

NAMESPACE: Final = "kube-system"
ELECTED: Final = (Part.CONTROLLER_MANAGER, Part.SCHEDULER)
UNIT_SECONDS: Final = {"h": 3600, "m": 60, "s": 1}


class Election(NamedTuple):
    namespace: str
    lease: str
    renewal_seconds: float = 2.0
    """Interval at which the leader renews the Lease."""


def of_component(part: Part, component: Component) -> Election | None:
    """Return a component's election, or None if the user turned it off.

    Flags override the scheduler's file. kubeadm and kube-ha set the flags for `leaderElect` and for the durations, so
    only the Lease's name and namespace come from the file.
    """
    if component.flags.get("leader-elect") == ("false",):
        return None
    fields = _configuration_file(component).get("leaderElection") or {}
    period = component.flags.get("leader-elect-retry-period", ("2s",))[-1]
    seconds = sum(float(count) * UNIT_SECONDS[unit] for count, unit in re.findall(r"([\d.]+)(h|m(?!s)|s)", period))
    return Election(fields.get("resourceNamespace") or NAMESPACE, fields.get("resourceName") or str(part), seconds)


def of_cluster(configuration: Configuration) -> Iterator[Election]:
    return filter(None, (of_component(part, configuration.component(part)) for part in ELECTED))


def is_ready_only_as_leader(scheduler: Component) -> bool:
    return bool(_configuration_file(scheduler).get("delayCacheUntilActive"))


def _configuration_file(component: Component) -> Mapping[str, Any]:
    try:
        return dict(json.loads(component.files.get(document_name("config"), "{}")))
    except ValueError:
        return {}  # In a preview, the file's content may be unknown.
