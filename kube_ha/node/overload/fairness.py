"""Objects for Kubernetes' priority and fairness: seats for the administrator, and a slow lane for one client."""

from collections.abc import Sequence
from typing import Any, Final

Document = dict[str, Any]

API_VERSION: Final = "flowcontrol.apiserver.k8s.io/v1"
SCHEMAS: Final = f"/apis/{API_VERSION}/flowschemas"
ADMINISTRATORS: Final = "kubeadm:cluster-admins"
RESERVED: Final = "kube-ha-administrators"
THROTTLED: Final = "kube-ha-throttled"

THROTTLED_PRECEDENCE: Final = 150
"""Only health checks and the control plane's leader election match earlier."""
RESERVED_PRECEDENCE: Final = 9800
"""Just before Kubernetes' `global-default`, so that the user's own FlowSchemas still apply."""


def manifests() -> list[Document]:
    rule = {
        "subjects": [{"kind": "Group", "group": {"name": ADMINISTRATORS}}],
        "resourceRules": [_resource_rule(["*"], "*")],
        "nonResourceRules": [{"verbs": ["*"], "nonResourceURLs": ["*"]}],
    }
    return [
        _level(RESERVED, {"nominalConcurrencyShares": 40, "lendablePercent": 0}, hand=4),
        _schema(RESERVED, RESERVED, RESERVED_PRECEDENCE, rule),
        throttled_level(),
    ]


def throttled_level() -> Document:
    """Return the smallest possible priority level. Requests that overflow its short queue get HTTP 429."""
    return _level(THROTTLED, {"nominalConcurrencyShares": 1, "lendablePercent": 0, "borrowingLimitPercent": 0}, hand=1)


def throttle(name: str, user: str, resource: str = "*", verbs: Sequence[str] = ("*",)) -> Document:
    """Return a FlowSchema that sends a user's requests for a resource, such as `jobs.batch`, to the slow lane."""
    rule = {"subjects": [{"kind": "User", "user": {"name": user}}], "resourceRules": [_resource_rule(verbs, resource)]}
    return _schema(name, THROTTLED, THROTTLED_PRECEDENCE, rule)


def _resource_rule(verbs: Sequence[str], resource: str) -> Document:
    plural, _, group = resource.partition(".")
    scope = {"clusterScope": True, "namespaces": ["*"]}
    resources = [plural] if plural == "*" else [plural, f"{plural}/status"]
    return {"verbs": list(verbs), "apiGroups": [group or "*"], "resources": resources, **scope}


def _level(name: str, seats: Document, *, hand: int) -> Document:
    response = {"type": "Queue", "queuing": {"queues": 16, "handSize": hand, "queueLengthLimit": 50}}
    spec = {"type": "Limited", "limited": {**seats, "limitResponse": response}}
    return {"apiVersion": API_VERSION, "kind": "PriorityLevelConfiguration", "metadata": {"name": name}, "spec": spec}


def _schema(name: str, level: str, precedence: int, rule: Document) -> Document:
    spec = {
        "priorityLevelConfiguration": {"name": level},
        "matchingPrecedence": precedence,
        "distinguisherMethod": {"type": "ByUser"},
        "rules": [rule],
    }
    return {"apiVersion": API_VERSION, "kind": "FlowSchema", "metadata": {"name": name}, "spec": spec}
