"""The author of a change, from the API servers' audit logs, which control plane nodes put into the stack's bucket."""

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

from kube_ha.cli.object_store import Memory, Store
from kube_ha.node.agent.backup.cluster_inventory import DAY_SECONDS, day
from kube_ha.node.agent.cloud import NotFoundError
from kube_ha.node.etcd.record import Keys
from kube_ha.node.kubernetes.stored import Name

WRITES: Final = frozenset({"create", "update", "patch"})
DELETIONS: Final = frozenset({"delete", "deletecollection"})
READS: Final = (b'"verb":"get"', b'"verb":"list"', b'"verb":"watch"')
"""Most of a log: not parsed."""
APART_SECONDS: Final = 10.0
"""Between an API server's clock with a slow answer, and the clock of whoever wrote the change down."""
CONTROLLERS: Final = "system:serviceaccount:kube-system:"
TOGETHER: Final = 8


@dataclass(frozen=True)
class Request:
    """One that changed something."""

    at: float
    did: frozenset[str]
    """Its possible effects on the object: `created`, `changed`, `deleted`."""
    by: str


class AuditTrail:
    """Requests by what they changed: resource, namespace and name, which is empty for a whole collection."""

    def __init__(self, events: Iterable[dict[str, Any]] = ()) -> None:
        self._requests: dict[tuple[str, str, str], list[Request]] = defaultdict(list)
        for event in events:
            if event["verb"] not in WRITES | DELETIONS or event.get("responseStatus", {}).get("code", 200) >= 300:
                continue
            about = event.get("objectRef", {})
            resource = about.get("resource", "")
            # The request for a Namespace says its name twice.
            namespace = "" if resource == "namespaces" else about.get("namespace", "")
            at = datetime.fromisoformat(event["stageTimestamp"].replace("Z", "+00:00")).timestamp()
            request = Request(at, effects(event), who(event))
            self._requests[resource, namespace, about.get("name", "")].append(request)

    def author(self, name: Name, at: float, what: str) -> str:
        """The user who `created`, `changed` or `deleted` an object at that moment; empty if the logs do not say.

        A deletion may have been asked for long before: finalizers and graceful ends come first.
        """
        found = self._requests.get((name.resource, name.namespace, name.name), ())
        if what == "deleted":
            found = (*found, *self._requests.get((name.resource, name.namespace, ""), ()))
        longest = math.inf if what == "deleted" else APART_SECONDS
        near = [one for one in found if what in one.did and -APART_SECONDS < at - one.at < longest]
        return min(near, key=lambda one: abs(at - one.at)).by if near else ""


def effects(event: dict[str, Any]) -> frozenset[str]:
    """A request's possible effects: one that deletes only changes what waits for its finalizers, and one for a
    subresource, such as a pod's binding, creates nothing."""
    if event["verb"] in DELETIONS:
        return frozenset({"changed", "deleted"})
    return frozenset({"changed"} if event["objectRef"].get("subresource") else {"changed", "created"})


def who(event: dict[str, Any]) -> str:
    """A controller by its name; others by user and program, such as kubernetes-admin (kubectl)."""
    user = str(event["user"].get("username", ""))
    if user.startswith(CONTROLLERS):
        return user.removeprefix(CONTROLLERS)
    program = str(event.get("userAgent", "")).partition("/")[0]
    return f"{user} ({program})" if program else user


def read(known: Memory, begin: float, now: float) -> AuditTrail:
    """The entries from a Unix time on. Raises `CloudError` if the store does not answer."""
    days = {day(min(moment, now)) for moment in range(int(begin), int(now + DAY_SECONDS), int(DAY_SECONDS))}
    listed = (one for name in sorted(days) for one in known.store.list(f"{Keys(known.uid).audit}{name}/"))
    # Each holds what came before it was put there.
    keys = [one.key for one in listed if one.modified >= begin]
    with ThreadPoolExecutor(TOGETHER) as pool:
        return AuditTrail(event for found in pool.map(lambda key: events(known.store, key), keys) for event in found)


def events(store: Store, key: str) -> list[dict[str, Any]]:
    """Of one piece of a log, those that are no reads; a piece may be deleted meanwhile, and its last line be torn."""
    found = []
    with suppress(NotFoundError):
        for line in gzip.decompress(store.get(key)[0]).splitlines():
            with suppress(ValueError):
                if not any(verb in line for verb in READS):
                    found.append(json.loads(line))
    return found
