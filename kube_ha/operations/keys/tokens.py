"""Finds service account tokens that are still signed by an old key.

A token's header names its signing key. A token stored in a Secret is valid for as long as the Secret contains it. All
other tokens expire:

- A pod's token lasts one hour. The kubelet renews it in time, and current client libraries reload it every minute. With
  `--service-account-extend-token-expiration`, the API server accepts the old token for up to a year while the pod
  exists, for programs that read it only at startup.
- A token from `kubectl create token` lasts one hour, unless `--duration` was given. These tokens cannot be listed.

External services verify tokens with the keys that the API server publishes, and may cache those keys for one hour
(`max-age`).
"""

import base64
import json
from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any, Final

from kube_ha.operations.base.kubectl import Kubectl

TOKEN_LIFETIME: Final = timedelta(seconds=3607)
"""Lifetime of a pod's service account token. A key rotation waits this long between steps.

External services cache the API server's public keys for up to 3600 s, so their caches also expire during the wait.
"""

SECRET_TYPE: Final = "kubernetes.io/service-account-token"  # noqa: S105
SYSTEM: Final = "kube-system"

Object = Mapping[str, Any]


def signed_since(kubectl: Kubectl) -> datetime:
    """Return the time since which all API servers have used the current service account keys.

    This is the start time of the newest API server, because an API server reads its keys only at startup.
    """
    pods = kubectl.get("pods", f"--namespace={SYSTEM}", "--selector=component=kube-apiserver")["items"]
    return max(max(created_at(pod), started_at(pod)) for pod in pods)


def secrets_with_old_tokens(kubectl: Kubectl) -> list[str]:
    current_key = signing_key_id(kubectl.run("create", "token", "default", f"--namespace={SYSTEM}"))
    secrets = kubectl.get("secrets", "--all-namespaces", f"--field-selector=type={SECRET_TYPE}")["items"]
    tokens = {
        qualified_name(secret): base64.b64decode(secret.get("data", {}).get("token", "")).decode() for secret in secrets
    }
    return sorted(name for name, token in tokens.items() if token and signing_key_id(token) != current_key)


def pods_with_old_tokens(kubectl: Kubectl, since: datetime) -> list[str]:
    """Return the running pods that may still use a service account token from before the time `since`.

    Pods in kube-system are left out, because they reload their tokens.
    """
    selector = f"--field-selector=metadata.namespace!={SYSTEM},status.phase=Running"
    pods = kubectl.get("pods", "--all-namespaces", selector)["items"]
    old = [pod for pod in pods if created_at(pod) < since and started_at(pod) < since + TOKEN_LIFETIME]
    return sorted(qualified_name(pod) for pod in old if has_token(pod))


def signing_key_id(token: str) -> str | None:
    """Return the ID of a token's signing key, or None for a token from before Kubernetes 1.18."""
    header = token.partition(".")[0]
    key_id: str | None = json.loads(base64.urlsafe_b64decode(header + "=" * (-len(header) % 4))).get("kid")
    return key_id


def has_token(pod: Object) -> bool:
    projected = [volume.get("projected", {}) for volume in pod["spec"].get("volumes", [])]
    return any(
        "serviceAccountToken" in source for projection in projected for source in projection.get("sources") or []
    )


def started_at(pod: Object) -> datetime:
    """Return the start time of the pod's longest-running container."""
    states = [container["state"] for container in pod["status"].get("containerStatuses", [])]
    running = [datetime.fromisoformat(state["running"]["startedAt"]) for state in states if "running" in state]
    return min(running, default=created_at(pod))


def created_at(resource: Object) -> datetime:
    return datetime.fromisoformat(resource["metadata"]["creationTimestamp"])


def qualified_name(resource: Object) -> str:
    return f"{resource['metadata']['namespace']}/{resource['metadata']['name']}"
