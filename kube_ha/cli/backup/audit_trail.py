"""Finds out who changed a Kubernetes object by searching the API server's audit logs.

Control plane nodes upload these logs to the stack's bucket.
"""

import gzip
import json
import math
from collections import defaultdict
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from kube_ha.cli.backup.stored import Name
from kube_ha.node.backup.cluster_inventory import DAY_SECONDS, utc_date
from kube_ha.node.base.cloud import NotFoundError
from kube_ha.node.etcd.record import Keys
from kube_ha.operations.base.object_store import ClusterStorage, Store

WRITES: Final = frozenset({"create", "update", "patch"})
DELETIONS: Final = frozenset({"delete", "deletecollection"})
READS: Final = (b'"verb":"get"', b'"verb":"list"', b'"verb":"watch"')
"""Byte strings that identify read requests in an audit log. Most lines are reads, so they are skipped unparsed."""
MAX_SKEW_SECONDS: Final = 10.0
"""Maximum time difference when an audit event is matched to a change in etcd.

The margin covers slow responses and clock skew.
"""
CONTROLLER_PREFIX: Final = "system:serviceaccount:kube-system:"
PARALLEL_DOWNLOADS: Final = 8


@dataclass(frozen=True)
class Request:
    at: float
    effects: frozenset[str]
    """Possible effects of this API request on its object: one or more of `created`, `changed` and `deleted`."""
    user: str


class AuditTrail:
    """Write requests from the API server's audit log, indexed by resource type, namespace and object name.

    The name is empty for a request on a whole collection.
    """

    def __init__(self, events: Iterable[dict[str, Any]] = ()) -> None:
        self._requests: dict[tuple[str, str, str], list[Request]] = defaultdict(list)
        for event in events:
            if event["verb"] not in WRITES | DELETIONS or event.get("responseStatus", {}).get("code", 200) >= 300:
                continue
            object_ref = event.get("objectRef", {})
            resource = object_ref.get("resource", "")
            # A request for a Namespace has the same value in `namespace` and `name`.
            namespace = "" if resource == "namespaces" else object_ref.get("namespace", "")
            at = datetime.fromisoformat(event["stageTimestamp"].replace("Z", "+00:00")).timestamp()
            request = Request(at, effects(event), describe_user(event))
            self._requests[resource, namespace, object_ref.get("name", "")].append(request)

    def author(self, name: Name, at: float, effect: str) -> str:
        """Return the user who modified a Kubernetes object at Unix time `at`, or "" if unknown.

        `effect` is `created`, `changed` or `deleted`. A delete request can be much older than the deletion, because
        finalizers and graceful termination run first.
        """
        requests = self._requests.get((name.resource, name.namespace, name.name), ())
        if effect == "deleted":
            requests = (*requests, *self._requests.get((name.resource, name.namespace, ""), ()))
        max_delay = math.inf if effect == "deleted" else MAX_SKEW_SECONDS
        candidates = [
            request
            for request in requests
            if effect in request.effects and -MAX_SKEW_SECONDS < at - request.at < max_delay
        ]
        return min(candidates, key=lambda request: abs(at - request.at)).user if candidates else ""


def effects(event: dict[str, Any]) -> frozenset[str]:
    """Return what the request in an audit event may have done to its object: `created`, `changed` or `deleted`.

    A delete request can count as `changed`, because an object with finalizers is only marked for deletion. A request
    for a subresource, such as a pod's binding, never counts as `created`.
    """
    if event["verb"] in DELETIONS:
        return frozenset({"changed", "deleted"})
    return frozenset({"changed"} if event["objectRef"].get("subresource") else {"changed", "created"})


def describe_user(event: dict[str, Any]) -> str:
    """Return the sender of an audited request: a controller's name, or a user and client such as `admin (kubectl)`."""
    user = str(event["user"].get("username", ""))
    if user.startswith(CONTROLLER_PREFIX):
        return user.removeprefix(CONTROLLER_PREFIX)
    program = str(event.get("userAgent", "")).partition("/")[0]
    return f"{user} ({program})" if program else user


def read(storage: ClusterStorage, begin: float, now: float) -> AuditTrail:
    """Load the audit events since Unix time `begin`. Raise `CloudError` if the object store is unreachable."""
    days = {utc_date(min(moment, now)) for moment in range(int(begin), int(now + DAY_SECONDS), int(DAY_SECONDS))}
    entries = (entry for name in sorted(days) for entry in storage.store.list(f"{Keys(storage.uid).audit}{name}/"))
    # A file contains only events from before its upload.
    keys = [entry.key for entry in entries if entry.modified >= begin]
    with ThreadPoolExecutor(PARALLEL_DOWNLOADS) as pool:
        return AuditTrail(
            event for batch in pool.map(lambda key: read_events(storage.store, key), keys) for event in batch
        )


def read_events(store: Store, key: str) -> list[dict[str, Any]]:
    """Return the audit events in one log file, except read requests. A missing file or a truncated line is skipped."""
    parsed = []
    with suppress(NotFoundError):
        for line in gzip.decompress(store.get(key)[0]).splitlines():
            with suppress(ValueError):
                if not any(verb in line for verb in READS):
                    parsed.append(json.loads(line))
    return parsed
