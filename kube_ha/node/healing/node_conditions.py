"""Publishes a control plane node's health as Node conditions and Events.

As in node-problem-detector, a condition is True if there is a problem.
"""

import json
import time
from collections.abc import Iterable, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from kube_ha.node.base import codes
from kube_ha.node.base.step import Context
from kube_ha.node.kubernetes.api.kubectl import KUBECONFIG, KubectlError, endpoint_kubectl, local_kubectl
from kube_ha.node.verify.roll_state import CONDITION_REASON

CONDITIONS: Final[Mapping[str, tuple[str, ...]]] = {
    "ControlPlaneProblem": (),
    "BackupProblem": (
        "snapshots",
        "restore-drill",
        "proof",
        "keepsakes",
        "changes",
        "old-changes",
        "changes-proof",
        "bucket-copy",
        "backup-space",
    ),
    "CertificateProblem": ("certificates",),
    "ClockProblem": ("clock",),
    "DiskProblem": ("disk", "disk-speed"),
}
"""Maps each Node condition type to the keys of the agent warnings that make the condition True.

Any warning without a listed key makes `ControlPlaneProblem` True.
"""

_NAMED: Final = frozenset(subject for subjects in CONDITIONS.values() for subject in subjects)

HEARTBEAT: Final = timedelta(minutes=5)
"""Interval for refreshing an unchanged condition, like the kubelet's `nodeStatusReportFrequency`."""

REPORTER: Final = "kube-ha-agent"
NAMESPACE: Final = "default"
"""The namespace for events of cluster-scoped objects."""


class NodeConditions:
    """Publisher of one machine's warnings as Node conditions and Events. API errors are logged, not raised."""

    def __init__(self) -> None:
        self._events: list[dict[str, Any]] = []
        self._published: dict[str, str] | None = None
        self._published_at = 0.0

    def queue_event(self, context: Context, reason: str, message: str) -> None:
        context.log("healing", message)
        self._events.append(node_event(context.machine.name, reason, message, datetime.now(UTC)))

    def publish(self, context: Context) -> None:
        """Write the changed Node conditions and the queued Events to the Kubernetes API.

        Unchanged conditions are written only when their heartbeat is due. Do nothing until this machine has a
        kubeconfig.
        """
        if not (context.paths.root / KUBECONFIG).is_file():
            return
        warnings = dict(context.warnings)
        if (
            warnings == self._published
            and not self._events
            and time.monotonic() - self._published_at < HEARTBEAT.total_seconds()
        ):
            return
        for kubectl in (local_kubectl(context), endpoint_kubectl(context)):
            try:
                node = kubectl.get("node", context.machine.name)
                if node is None:
                    return
                if due := conditions_to_update(node["status"].get("conditions", ()), warnings, datetime.now(UTC)):
                    patch = json.dumps({"status": {"conditions": due}})
                    kubectl("patch", "node", context.machine.name, "--subresource=status", f"--patch={patch}")
                while self._events:
                    kubectl("create", "--filename=-", stdin=json.dumps(self._events[0]))
                    self._events.pop(0)
            except KubectlError as error:
                context.log.changed("conditions", str(error))
            else:
                self._published, self._published_at = warnings, time.monotonic()
                return


def conditions_to_update(
    present: Iterable[Mapping[str, Any]], warnings: Mapping[str, str], now: datetime
) -> list[dict[str, Any]]:
    """Return the Node conditions that must be written to reflect the agent's warnings.

    `present` holds the Node's current conditions. An unchanged condition is included only if its heartbeat is due.
    """
    by_type = {condition["type"]: condition for condition in present}
    due = []
    for kind, subjects in CONDITIONS.items():
        message = "; ".join(
            warning for subject, warning in warnings.items() if subject in (subjects or warnings.keys() - _NAMED)
        )
        reason = kind if message else f"No{kind}"
        desired = {
            "type": kind,
            "status": "True" if message else "False",
            "reason": CONDITION_REASON if not subjects and codes.CHECKS_FAILED in warnings else reason,
            "message": message or "no problems detected",
        }
        previous = by_type.get(kind, {})
        same_status = previous.get("status") == desired["status"]
        fresh = (
            same_status
            and previous["message"] == desired["message"]
            and now - _time(previous["lastHeartbeatTime"]) < HEARTBEAT
        )
        if not fresh:
            since = previous["lastTransitionTime"] if same_status else _stamp(now)
            due.append({**desired, "lastHeartbeatTime": _stamp(now), "lastTransitionTime": since})
    return due


def node_event(node: str, reason: str, message: str, now: datetime) -> dict[str, Any]:
    return {
        "apiVersion": "v1",
        "kind": "Event",
        "metadata": {"generateName": f"{node}.", "namespace": NAMESPACE},
        "involvedObject": {"apiVersion": "v1", "kind": "Node", "name": node, "uid": node},
        "type": "Warning",
        "reason": reason,
        "message": message[:1024],
        "firstTimestamp": _stamp(now),
        "lastTimestamp": _stamp(now),
        "count": 1,
        "source": {"component": REPORTER, "host": node},
        "reportingComponent": REPORTER,
        "reportingInstance": node,
    }


def _stamp(time: datetime) -> str:
    return f"{time:%Y-%m-%dT%H:%M:%SZ}"


def _time(stamp: str) -> datetime:
    return datetime.fromisoformat(stamp)
