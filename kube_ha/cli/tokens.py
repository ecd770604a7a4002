"""Which tokens of service accounts are still signed by an earlier key, and where they are.

A token tells by which key it is signed. The API server accepts one that is kept in a Secret as long as that Secret
holds it, whatever its age. Any other one has an end of its own:

- Pods: an hour, and the kubelet writes a new one before; programs on current client libraries read it again each
  minute. The API server accepts the old one for a year, for programs that read it only when they start
  (`--service-account-extend-token-expiration`), but not longer than its pod lives.
- `kubectl create token`: an hour, unless its `--duration` said another. Nothing lists these.

Others verify tokens with the keys that the API server publishes, and may keep that answer for an hour (`max-age`).
"""

import base64
import json
from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any, Final

from kube_ha.cli.kubectl import Kubectl

LIFE: Final = timedelta(seconds=3607)
"""Of a pod's token; what is published may be kept for 7 s less."""

SECRET_TYPE: Final = "kubernetes.io/service-account-token"  # noqa: S105
SYSTEM: Final = "kube-system"

Object = Mapping[str, Any]


def signed_since(kubectl: Kubectl) -> datetime:
    """From when on all API servers have had the keys of now: each reads them when it starts."""
    pods = kubectl.get("pods", f"--namespace={SYSTEM}", "--selector=component=kube-apiserver")["items"]
    return max(max(created(pod), started(pod)) for pod in pods)


def in_secrets(kubectl: Kubectl) -> list[str]:
    """Secrets whose token another key has signed than the one that signs now."""
    present = key_of(kubectl.run("create", "token", "default", f"--namespace={SYSTEM}"))
    kept = kubectl.get("secrets", "--all-namespaces", f"--field-selector=type={SECRET_TYPE}")["items"]
    tokens = {named(one): base64.b64decode(one.get("data", {}).get("token", "")).decode() for one in kept}
    return sorted(name for name, token in tokens.items() if token and key_of(token) != present)


def in_pods(kubectl: Kubectl, since: datetime) -> list[str]:
    """Pods that have a token and may have read it before, but for the cluster's own, whose programs read it again."""
    chosen = f"--field-selector=metadata.namespace!={SYSTEM},status.phase=Running"
    pods = kubectl.get("pods", "--all-namespaces", chosen)["items"]
    old = [pod for pod in pods if created(pod) < since and started(pod) < since + LIFE]
    return sorted(named(pod) for pod in old if has_token(pod))


def key_of(token: str) -> str | None:
    """The ID of the key that signed it; tokens of before Kubernetes 1.18 tell none."""
    header = token.partition(".")[0]
    found: str | None = json.loads(base64.urlsafe_b64decode(header + "=" * (-len(header) % 4))).get("kid")
    return found


def has_token(pod: Object) -> bool:
    """Whether the kubelet gives it one."""
    projected = [volume.get("projected", {}) for volume in pod["spec"].get("volumes", [])]
    return any("serviceAccountToken" in source for one in projected for source in one.get("sources") or [])


def started(pod: Object) -> datetime:
    """When the one of its containers began that has run for the longest."""
    states = [container["state"] for container in pod["status"].get("containerStatuses", [])]
    running = [datetime.fromisoformat(state["running"]["startedAt"]) for state in states if "running" in state]
    return min(running, default=created(pod))


def created(found: Object) -> datetime:
    """When it was made."""
    return datetime.fromisoformat(found["metadata"]["creationTimestamp"])


def named(found: Object) -> str:
    """Namespace and name."""
    return f"{found['metadata']['namespace']}/{found['metadata']['name']}"
