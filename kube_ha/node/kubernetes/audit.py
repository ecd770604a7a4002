"""API server audit policy, which logs changes and Secret reads but not routine control plane traffic."""

from typing import Any, Final

LOG: Final = "/var/log/kubernetes/audit/audit.log"
MAX_AGE_DAYS: Final = 30
MAX_FILES: Final = 10
MAX_SIZE_MB: Final = 100
"""Maximum size of one audit log file. With `MAX_FILES` rotated files, the logs use at most 1.1 GB per node."""

CONTROL_PLANE: Final = (
    "system:apiserver",
    "system:kube-controller-manager",
    "system:kube-scheduler",
    "system:serviceaccount:kube-system:endpoint-controller",
)


def render() -> dict[str, Any]:
    """Return the audit Policy. The first matching rule applies."""
    return {
        "apiVersion": "audit.k8s.io/v1",
        "kind": "Policy",
        # Log one event per request instead of two.
        "omitStages": ["RequestReceived"],
        "rules": [
            {"level": "None", "nonResourceURLs": ["/livez*", "/readyz*", "/healthz*", "/version", "/openapi/*"]},
            {
                "level": "None",
                "userGroups": ["system:masters"],
                "nonResourceURLs": ["/debug/api_priority_and_fairness/*"],
            },
            # Lease renewals are frequent and identical.
            {"level": "None", "resources": [{"group": "coordination.k8s.io", "resources": ["leases"]}]},
            {"level": "None", "resources": [{"group": "", "resources": ["events"]}]},
            {"level": "None", "resources": [{"group": "events.k8s.io", "resources": ["events"]}]},
            # Log only metadata, because request bodies contain secrets.
            {
                "level": "Metadata",
                "resources": [
                    {"group": "", "resources": ["secrets", "configmaps", "serviceaccounts/token"]},
                    {"group": "authentication.k8s.io", "resources": ["tokenreviews"]},
                ],
            },
            {"level": "None", "users": list(CONTROL_PLANE), "verbs": ["get", "list", "watch"]},
            {"level": "None", "userGroups": ["system:nodes"], "verbs": ["get", "list", "watch"]},
            {"level": "Metadata"},
        ],
    }


def flags(policy_file: str) -> dict[str, str]:
    return {
        "audit-policy-file": policy_file,
        "audit-log-path": LOG,
        "audit-log-maxage": str(MAX_AGE_DAYS),
        "audit-log-maxbackup": str(MAX_FILES),
        "audit-log-maxsize": str(MAX_SIZE_MB),
    }
